package postgres

import (
	"flag"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/jackc/pgx/v5"
)

// fails checks the report of a client that has two sessions, and fails after its statements.
func fails(t *testing.T, statements func(p *sim.Process, one, other *pgx.Conn), patterns ...string) {
	childFails(t, func() {
		simtest.Check(t, sim.Service().Calm().Nodes(0, 0).Clients(1, 1), func(p *sim.Process) {
			one, err := pgx.Connect(p.Context(), dsn)
			other, otherErr := pgx.Connect(p.Context(), dsn)
			if err == nil && otherErr == nil {
				statements(p, one, other)
				p.Fatalf("planted")
			}
		}, host(t))
	}, patterns...)
}

func TestReportHasTheRefusedStatements(t *testing.T) {
	fails(t, func(p *sim.Process, one, _ *pgx.Conn) {
		one.Exec(p.Context(), "BEGIN")
		one.Exec(p.Context(), "INSERT INTO t VALUES ($1)", 1)
		one.Exec(p.Context(), "DELETE FROM t WHERE id = $1", 1) // fails when it is prepared
		one.Exec(p.Context(), "ROLLBACK")
		for id := range 20 {
			one.Exec(p.Context(), "UPDATE t SET n = n + 1 WHERE id = $1", 1+id%4)
		}
	}, `db: … c1 at \S+ INSERT .* ERROR 23505.* DELETE FROM t WHERE id = \$1 → ERROR 25P02.* … `, "!session")
}

func TestReportNamesTheSessionOfAnAdvisoryLock(t *testing.T) {
	fails(t, func(p *sim.Process, one, other *pgx.Conn) {
		one.Exec(p.Context(), "SELECT pg_advisory_lock(7)")
		one.Exec(p.Context(), "SELECT pg_advisory_lock(8)")
		one.Exec(p.Context(), "SELECT pg_advisory_unlock(8)")
		one.Exec(p.Context(), "SELECT pg_advisory_lock($1)", 10)
		one.Exec(p.Context(), "SELECT pg_advisory_lock($1)", 11)
		one.Exec(p.Context(), "SELECT pg_advisory_unlock($1)", 11)
		other.Exec(p.Context(), "SELECT pg_advisory_unlock(7)")
		other.Exec(p.Context(), "SELECT pg_advisory_lock(9)")
		other.Close(p.Context())
		p.Sleep(time.Second)
	}, `c1 \(session 2\) at \S+ SELECT pg_advisory_unlock\(7\) → 1 row \(f\)`,
		`Locks: c1 \(session 1\) still has the lock that it took on db at \S+ SELECT pg_advisory_lock\(7\) \([^)]*\) `+
			`c1 \(session 1\) still has the lock that it took on db at \S+ SELECT pg_advisory_lock\(\$1\) with \(10\) \([^)]*\) Replay:`)
}

// A batch may leave its errors to the COMMIT. The trace has the statements that could not be prepared, but no rule counts them.
func TestBatchInAnAbortedTransactionIsNoStorm(t *testing.T) {
	space := sim.Service().Calm().Nodes(0, 0).Clients(1, 1).Latency(time.Millisecond, time.Millisecond)
	childPrints(t, func() {
		flag.Set("rapid.checks", "1") // in the child process
		simtest.Check(t, space, func(p *sim.Process) {
			conn, err := pgx.Connect(p.Context(), dsn)
			if err != nil {
				return
			}
			conn.Exec(p.Context(), "BEGIN")
			conn.Exec(p.Context(), "INSERT INTO t VALUES (1)")
			for id := range 500 {
				conn.Exec(p.Context(), "DELETE FROM t WHERE id = $1", id)
			}
			conn.Exec(p.Context(), "COMMIT")
			p.Reached("ended")
		}, host(t), simtest.Sometimes("ended"))
	}, "passed", "!retry-storm")
}
