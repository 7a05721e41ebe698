package postgres

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/redlock"
	"driftlock/redlock/dialect"
	"driftlock/redlock/sqlnode"
	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simpg"
)

// expectFencing tests only the property fencing of a lock, in a child process whose output must match some patterns.
func expectFencing(t *testing.T, adapter func() simlock.Lock, patterns ...string) {
	t.Helper()
	testkit.Long(t)
	needServer(t)
	if child.Is() {
		simlock.Test(t, adapter())
		return
	}
	cmd := child.Command(t)
	cmd.Args = append(cmd.Args, "-test.short", "-test.run=^"+t.Name()+"$/^fencing$")
	out, _ := cmd.CombinedOutput() // the patterns say whether it fails
	child.Match(t, string(out), patterns...)
}

func TestFencingOfSQLNode(t *testing.T) {
	open := func(_ *sim.Process, ttl time.Duration) (simlock.Client, error) {
		db, _ := sql.Open("pgx", dsn)
		node, _ := sqlnode.New("db", db, dialect.PostgreSQL)
		lock, err := redlock.New([]redlock.Node{node}, redlock.WithFencing())
		do := func(ctx context.Context, work func(context.Context)) error {
			return redlock.Do(ctx, lock, "job", ttl, func(held context.Context, token redlock.Token) error {
				work(simlock.WithFence(held, token.Fence))
				return nil
			})
		}
		return simlock.Client{Do: do, Close: func() { lock.Close(); db.Close() }}, err
	}
	expectFencing(t, func() simlock.Lock {
		return simlock.Lock{Open: open, Options: []sim.Option{lockHost(t)}, Waits: true, AutoRenews: true}
	}, "--- PASS", "fencing held while no server loses its data", "!not checked that")
}

// advisoryLock is a session lock whose token is the result of an expression.
func advisoryLock(t *testing.T, token string) simlock.Lock {
	open := func(*sim.Process, time.Duration) (simlock.Client, error) {
		db, _ := sql.Open("pgx", dsn)
		db.SetMaxIdleConns(0) // so closing a connection ends its session, and frees its lock
		acquire := func(ctx context.Context) (simlock.Lease, error) {
			conn, err := db.Conn(ctx)
			if err != nil {
				return simlock.Lease{}, err
			}
			var fence uint64
			if err := conn.QueryRowContext(ctx, "SELECT "+token+" WHERE pg_try_advisory_lock(1)").Scan(&fence); err != nil {
				conn.Close()
				return simlock.Lease{}, err
			}
			return simlock.Lease{
				Release: func(context.Context) error { return conn.Close() },
				Fence:   func() (uint64, bool) { return fence, true },
			}, nil
		}
		return simlock.Client{Acquire: acquire, Close: func() { db.Close() }}, nil
	}
	host := simpg.Host(t, "db", simpg.SQL("CREATE SEQUENCE tokens"))
	return simlock.Lock{Open: open, Options: []sim.Option{host}, Session: true, NoticesWithin: simlock.Never}
}

func TestFencingOfSessionLock(t *testing.T) {
	expectFencing(t, func() simlock.Lock { return advisoryLock(t, "nextval('tokens')") },
		"--- PASS", "fencing held .* not checked that a valid lease has the highest token")
}

func TestFencingByTheClockOfTheDatabase(t *testing.T) {
	expectFencing(t, func() simlock.Lock { return advisoryLock(t, "(extract(epoch FROM now()) * 1e6)::bigint") },
		"--- FAIL", "fencing failed fencing tokens go back",
		`db: (… )?c2 \(session \d+\) at .* pg_try_advisory_lock.* c1 \(session \d+\) at .* pg_try_advisory_lock.* ← then the check failed`)
}
