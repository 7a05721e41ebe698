package bank

import (
	"database/sql"
	"testing"

	"driftlock/sim"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"
)

func checkClaims(t *testing.T, locking string) {
	const schema = `CREATE TABLE job (id int PRIMARY KEY, owner text, claims int DEFAULT 0);
		INSERT INTO job SELECT generate_series(1, 9)`
	needPostgres(t)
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
	meantToFail(t)
	checkClaims(t, "")
}
