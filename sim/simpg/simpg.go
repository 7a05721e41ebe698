// Package simpg makes a real PostgreSQL server a machine of the simulation:
//
//	simtest.Check(t, sim.Service(), work, simpg.Host(t, "db", simpg.SQL(schema)))
//
// The code dials db:5432 with any driver. The server runs on its machine's clock, and is paused, cut off and restarted like
// other hosts. Faults are aimed at each statement, and a check reads the tables with [Query].
//
// It needs the import of [driftlock/sim/simtest/full] or "replay test".
// It also needs Linux with glibc, a C compiler, and PostgreSQL 15 or later: see [Available], and docs/machines.md.
package simpg

import (
	"testing"

	"driftlock/sim"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/sql/attach"
	"driftlock/sim/internal/usercode/sql/postgres"
	"driftlock/sim/simtest"
)

// Host starts a PostgreSQL server that lasts until t ends, and returns the option that adds it to the simulation
// under that name. It listens on port 5432, and accepts any user, password and database name.
//
// The function migrate is called once, outside the simulation, with a URL that pgx and lib/pq accept. Each run starts
// from the database that it leaves. It may be nil.
//
// In this test, each client tries to buy the last ticket. The package must also import a driver, here
// github.com/jackc/pgx/v5/stdlib:
//
//	import _ "driftlock/sim/simtest/full"
//
//	func TestLastTicket(t *testing.T) {
//		if err := simpg.Available(); err != nil {
//			t.Skip(err)
//		}
//		const schema = "CREATE TABLE stock (tickets int); INSERT INTO stock VALUES (1)"
//		buy := func(p *sim.Process) {
//			p.Cleanup(func() {
//				if rows := simpg.Query(p, "db", "SELECT tickets FROM stock WHERE tickets < 0"); len(rows) > 0 {
//					p.Fatalf("oversold: %v", rows)
//				}
//			})
//			db, err := sql.Open("pgx", "postgres://shop@db:5432/shop")
//			if err != nil {
//				p.Fatalf("%v", err)
//				return
//			}
//			defer db.Close()
//			ctx, cancel := context.WithTimeout(p.Context(), 10*time.Second)
//			defer cancel()
//			db.ExecContext(ctx, "UPDATE stock SET tickets = tickets - 1 WHERE tickets > 0") // a fault may make it fail
//		}
//		withoutRedis := sim.Service().Nodes(0, 0)
//		simtest.Check(t, withoutRedis, buy, simpg.Host(t, "db", simpg.SQL(schema)))
//	}
func Host(t *testing.T, name string, migrate func(dsn string) error) sim.Option {
	t.Helper()
	simtest.RequireMachines(t)
	return attach.Host(t, name, postgres.Start, migrate)
}

// SQL returns a migration for [Host] that executes some scripts, each in one transaction. A script may be the output of
// pg_dump, whose roles it creates. An error names its line.
func SQL(scripts ...string) func(dsn string) error {
	return func(dsn string) error { return postgres.Exec(dsn, scripts...) }
}

// Query returns the rows of a query to the host with that name, each value as text and a null as "NULL". It is for checks:
//
//	p.Cleanup(func() {
//		if rows := simpg.Query(p, "db", "SELECT id FROM account WHERE balance < 0"); len(rows) > 0 {
//			p.Fatalf("overdrawn accounts: %v", rows)
//		}
//	})
//
// It sees what is committed, takes no simulated time, meets no fault, and works while the host is down. A query that
// writes, waits or has an error fails the test.
func Query(p *sim.Process, host, sql string) [][]string {
	return attach.Query("simpg", (*world.Process)(p), host, sql)
}

// Available returns nil if this computer has what [Host] needs, and otherwise says what to install. Host fails the test
// with that error, so ask first to skip it instead.
//
// The server's programs are taken from the folder DRIFTLOCK_POSTGRES, or else from that of initdb on the PATH, or else
// from the newest /usr/lib/postgresql/*/bin.
func Available() error { return postgres.Available() }
