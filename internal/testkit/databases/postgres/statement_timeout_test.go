package postgres

import (
	"context"
	"database/sql"
	"regexp"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"
)

// timingOut returns a scenario in which c1's first statement with a verb times out.
func timingOut(clients int, verb string) sim.Scenario {
	sc := plain(clients)
	sc.Service = &scenario.Service{Recovery: sc.Until / 4, Shutdown: sc.Until / 4}
	sc.Aimed = []scenario.Aimed{{Kind: "statement-timeout", On: "c1", Call: verb}}
	return sc
}

func TestStatementTimeout(t *testing.T) {
	const write, read = "UPDATE t SET n = n + 1 WHERE id = 1 RETURNING n", "SELECT n FROM t WHERE id = 1"
	const turnOff, spared, struck = "SET statement_timeout = 0", `c1 0s \[\[1\]\]$`, `^c1 0s 57014$`
	db := host(t)
	for _, c := range []struct {
		name, verb, want string
		clients          []steps
	}{
		{"only once", "", `^c1 0s 57014 . c1 0s \[\[1\]\]$`, []steps{{write, write}}},
		{"not BEGIN", "", `^c1 0s 57014$`, []steps{{"BEGIN", write}}},
		{"not COMMIT", "COMMIT", `^c1 0s \[\[1\]\] . c1 0s \[\[1\]\]$`, []steps{{"BEGIN", write, "COMMIT", read}}},
		{"not ROLLBACK", "ROLLBACK", `^c1 0s \[\[1\]\] . c1 0s \[\[0\]\]$`, []steps{{"BEGIN", write, "ROLLBACK", read}}},
		{"aborts", "SELECT", `57014 . c1 0s 25P02 . c1 0s \[\[0\]\]$`, []steps{{"BEGIN", write, read, read, "COMMIT", read}}},
		{"savepoint", "SELECT", `57014 . c1 0s \[\[1\]\]$`, []steps{{"BEGIN", write, "SAVEPOINT s", read, "ROLLBACK TO s", read}}},
		{"aborted before", "UPDATE", `^c1 0s 22012 . c1 0s 25P02$`, []steps{{"BEGIN", "SELECT 1/0", write}}},
		{"keeps its lock", "UPDATE", `57014 . c2 5s \[\[1`, []steps{{holdLock, write, "5s"}, {"1s", getLock}}},
		{"turned off", "UPDATE", spared, []steps{{turnOff, write}}},
		{"turned off with a unit", "UPDATE", spared, []steps{{"set session STATEMENT_TIMEOUT to '0ms'", write}}},
		{"turned off by a function", "UPDATE", spared, []steps{{"SELECT set_config('statement_timeout', '0', false)", write}}},
		{"turned off in the transaction", "UPDATE", spared, []steps{{"BEGIN", "SET LOCAL statement_timeout = 0", write}}},
		{"turned off in an earlier one", "UPDATE", struck, []steps{{"BEGIN", "SET LOCAL statement_timeout = 0", "COMMIT", write}}},
		{"turned off and rolled back", "UPDATE", struck, []steps{{"BEGIN", turnOff, "ROLLBACK", write}}},
		{"turned off and reset", "UPDATE", struck, []steps{{turnOff, "RESET ALL", write}}},
		{"turned on again", "UPDATE", struck, []steps{{turnOff, "SET statement_timeout = '10s'", write}}},
		{"turned off in an earlier session", "UPDATE", struck, []steps{{turnOff, "dial", write}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			seen, _ := run(t, db, timingOut(len(c.clients), c.verb), func(p *sim.Process) steps { return c.clients[p.Client()[1]-'1'] })
			if !regexp.MustCompile(c.want).MatchString(seen) {
				t.Errorf("got %s, want %s", seen, c.want)
			}
		})
	}
}

// With an argument, both drivers use the extended protocol.
func TestPreparedStatementTimesOut(t *testing.T) {
	const write = "UPDATE t SET n = n + 1 WHERE id = $1"
	db := host(t)
	for _, driver := range []string{"pgx", "postgres"} {
		var timedOut, aborted, later error
		var rows [][]string
		_, err := sim.Run(timingOut(1, "UPDATE"), simtest.InBubble(t), db, sim.Do(func(p *sim.Process) {
			pool, _ := sql.Open(driver, dsn+"?sslmode=disable")
			defer pool.Close()
			tx, _ := pool.Begin()
			_, timedOut = tx.Exec(write, 1)
			_, aborted = tx.Exec(write, 1)
			tx.Rollback()
			_, later = pool.Exec(write, 1)
			rows = simpg.Query(p, "db", "SELECT n FROM t WHERE id = 1")
		}))
		says := func(err error, text string) bool { return err != nil && strings.Contains(err.Error(), text) }
		if err != nil || !says(timedOut, "due to statement timeout") || !says(aborted, "is aborted") || later != nil || rows[0][0] != "1" {
			t.Errorf("%s: the run: %v; the statements: %v; %v; %v; the rows: %v", driver, err, timedOut, aborted, later, rows)
		}
	}
}

func TestAddressTurnsOffStatementTimeout(t *testing.T) {
	db := host(t)
	for _, driver := range []string{"pgx", "postgres"} {
		for _, setting := range []string{"statement_timeout=0", "options=-c%20statement_timeout%3D0"} {
			var failure error
			h, err := sim.Run(timingOut(1, "UPDATE"), simtest.InBubble(t), db, sim.Do(func(*sim.Process) {
				pool, _ := sql.Open(driver, dsn+"?sslmode=disable&"+setting)
				defer pool.Close()
				_, failure = pool.Exec("UPDATE t SET n = n + 1 WHERE id = $1", 1)
			}))
			if err != nil || failure != nil || len(h.Injections) != 1 {
				t.Errorf("%s with %s: the run: %v; the statement: %v", driver, setting, err, failure)
			}
		}
	}
}

func TestFailedUnlockIsFound(t *testing.T) {
	testkit.Long(t)
	keepsSession := func(p *sim.Process) {
		db, _ := sql.Open("pgx", dsn)
		p.Cleanup(func() { db.Close() })
		db.SetMaxOpenConns(1)
		ctx, cancel := context.WithTimeout(p.Context(), time.Second)
		defer cancel()
		db.ExecContext(ctx, "SELECT pg_advisory_lock(1)")
		db.ExecContext(ctx, "SELECT pg_advisory_unlock(1)")
		if len(simpg.Query(p, "db", "SELECT FROM pg_locks WHERE locktype = 'advisory'")) > 0 {
			p.Fatalf("the pool has the lock")
		}
	}
	sp := sim.Service().Calm().Nodes(0, 0).Clients(1, 1).With("statement-timeout")
	childFails(t, func() { simtest.Check(t, sp, keepsSession, host(t)) },
		`in aimed run \d+ .* the pool has the lock`, `Cause: c1's SELECT at \S+( from \S+)* failed with a statement timeout`)
}
