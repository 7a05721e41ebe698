package postgres

import (
	"database/sql"
	"testing"

	"driftlock/sim"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"

	_ "github.com/lib/pq"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestClaimWithoutLocking", F: TestClaimWithoutLocking},
}

const dsn = "postgres://bank:secret@db:5432/bank?sslmode=disable"

func checkClaims(t *testing.T, locking string) {
	const schema = `CREATE TABLE job (id int PRIMARY KEY, owner text, claims int DEFAULT 0);
		INSERT INTO job SELECT generate_series(1, 9)`
	simtest.Check(t, sim.Service().Nodes(0, 0), func(p *sim.Process) {
		p.Cleanup(func() {
			if rows := simpg.Query(p, "db", "SELECT id FROM job WHERE claims > 1"); len(rows) > 0 {
				p.Fatalf("claimed twice: %v", rows)
			}
		})
		db, _ := sql.Open("postgres", dsn)
		defer db.Close()
		Claim(p.Context(), db, p.Name(), locking)
	}, simpg.Host(t, "db", simpg.SQL(schema)))
}

func TestClaimWithoutLocking(t *testing.T) {
	checkClaims(t, "")
}
