package bank

import (
	"database/sql"
	"testing"

	"driftlock/examples/postgres/pgtest"
	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"
)

func checkClaims(t *testing.T, locking string) {
	const schema = `CREATE TABLE job (id int PRIMARY KEY, owner text, claims int DEFAULT 0);
		INSERT INTO job SELECT generate_series(1, 9)`
	pgtest.Need(t)
	simtest.Check(t, sim.Service().Nodes(0, 0), func(p *sim.Process) {
		p.Cleanup(func() {
			if rows := simpg.Query(p, "db", "SELECT id FROM job WHERE claims > 1"); len(rows) > 0 {
				p.Fatalf("claimed twice: %v", rows)
			}
		})
		db, _ := sql.Open("pgx", dsn)
		defer db.Close()
		Claim(p.Context(), db, p.Name(), locking)
	}, simpg.Host(t, "db", simpg.SQL(schema)))
}

func TestClaim(t *testing.T) { checkClaims(t, "FOR UPDATE SKIP LOCKED") }

func TestClaimWithoutLocking(t *testing.T) {
	testkit.Long(t)
	pgtest.Fails(t, func() { checkClaims(t, "") }, "claimed twice", `Cause: c\d's UPDATE at queue.go:\d+( from \S+)* committed \S+ late`)
}
