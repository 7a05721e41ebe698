package postgres

import (
	"context"
	"database/sql"
	"regexp"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"
)

// The first commit of c1 that has writes comes 5 s late.
func TestLateCommit(t *testing.T) {
	const write, read = "UPDATE t SET n = n + 1 WHERE id = 1 RETURNING n", "SELECT n FROM t WHERE id = 1"
	db := host(t)
	for _, c := range []struct {
		name, want string
		clients    []steps
		faults     []scenario.Fault
	}{
		{"only once, and not a read", `^c1 0s \[\[0\]\] . c1 5s \[\[1\]\] . c1 5s \[\[2\]\]$`, []steps{{read, write, write}}, nil},
		{"unseen and locked", `^c2 1s \[\[0\]\] .*c2 5s \[\[2\]\]`, []steps{{write}, {"1s", read, write}}, nil},
		{"explicit", `^c1 0s \[\[1\]\] . c1 6s \[\[1\]\]$`, []steps{{"BEGIN", write, "1s", "COMMIT", read}}, nil},
		{"too late to cancel", `^c1 5s \[\[1\]\] . c1 5s \[\[1\]\]$`, []steps{{"SET statement_timeout = '1s'", "cancel in 2s", write, read}}, nil},
		{"serializable", `40001`, []steps{
			{"SET default_transaction_isolation = serializable", "UPDATE t SET n = (SELECT sum(n) + 1 FROM t) WHERE id = 1"},
			{"SET default_transaction_isolation = serializable", "1s", "UPDATE t SET n = (SELECT sum(n) + 1 FROM t) WHERE id = 2"},
		}, nil},
		{"client crashes", `c2 3s \[\[0\]\] . c2 6s \[\[1\]\]`, []steps{{write}, {"3s", read, "3s", read}}, fault("crash", "c1")},
		{"server crashes", `c2 30s \[\[0\]\]`, []steps{{write}, {"30s", "dial", read}}, fault("crash", "db")},
		{"server pauses", `^c1 22s \[\[1\]\]$`, []steps{{write}}, fault("pause", "db")},
	} {
		t.Run(c.name, func(t *testing.T) {
			sc := plain(len(c.clients))
			sc.Faults, sc.Aimed = c.faults, []scenario.Aimed{{Kind: "late-commit", On: "c1", For: clock.Duration(5 * time.Second)}}
			seen, _ := run(t, db, sc, func(p *sim.Process) steps { return c.clients[p.Client()[1]-'1'] })
			if !regexp.MustCompile(c.want).MatchString(seen) {
				t.Errorf("got %s, want %s", seen, c.want)
			}
		})
	}
}

const (
	freeRow     = "SELECT id FROM t WHERE n = 0 ORDER BY id LIMIT 1"
	brokenClaim = "UPDATE t SET n = n + 1 WHERE id = (" + freeRow + ")"
)

// claims is a workload that executes a statement once, with a timeout.
func claims(driver, statement string, arguments ...any) sim.Workload {
	return func(p *sim.Process) {
		p.Cleanup(func() {
			if rows := simpg.Query(p, "db", "SELECT FROM t WHERE n > 1"); len(rows) > 0 {
				p.Fatalf("claimed twice")
			}
		})
		db, _ := sql.Open(driver, dsn+"?sslmode=disable")
		defer db.Close()
		ctx, cancel := context.WithTimeout(p.Context(), time.Second)
		defer cancel()
		db.ExecContext(ctx, statement, arguments...)
	}
}

// withoutDeadline is for code that waits on a silent connection. lib/pq does so even if it has a deadline.
var withoutDeadline = simtest.AllowWarnings("stuck-call")

// The commit must come within the timeout of the rival. Without arguments, both drivers use the simple protocol.
func TestDoubleClaimIsFound(t *testing.T) {
	testkit.Long(t)
	for name, work := range map[string]sim.Workload{
		"pgx_simple": claims("pgx", brokenClaim), "pgx_extended": claims("pgx", brokenClaim+" AND $1", true),
		"pq_simple": claims("postgres", brokenClaim), "pq_extended": claims("postgres", brokenClaim+" AND $1", true),
	} {
		t.Run(name, func(t *testing.T) {
			childFails(t, func() { simtest.Check(t, sim.Service().Nodes(0, 0), work, host(t), withoutDeadline) },
				`in aimed run \d+ .* claimed twice`, `Cause: c\d's UPDATE at late_commit_test.go:\d+( from \S+)* committed \S+ late db:`)
		})
	}
}

func TestCorrectClaimsPass(t *testing.T) {
	testkit.Long(t)
	db := host(t)
	for name, statement := range map[string]string{
		"for update":    "UPDATE t SET n = n + 1 WHERE id = (" + freeRow + " FOR UPDATE)",
		"checked again": brokenClaim + " AND n = 0",
		"serializable":  "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; " + brokenClaim,
	} {
		t.Run(name, func(t *testing.T) {
			simtest.Check(t, sim.Service().Nodes(0, 0).With("late-commit"), claims("postgres", statement), db, withoutDeadline)
		})
	}
}

func TestCalmHasNoLateCommit(t *testing.T) {
	testkit.Long(t)
	simtest.Check(t, sim.Service().Calm().Nodes(0, 0), claims("pgx", brokenClaim), host(t))
}
