package bank

import (
	"database/sql"
	"testing"

	"driftlock/sim"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"
)

// checkAdvisoryLock uses no Redis, so there is no lock that the negative control could take away.
func checkAdvisoryLock(t *testing.T, sameConnection bool) {
	needPostgres(t)
	simtest.Check(t, sim.Service().Nodes(0, 0), func(p *sim.Process) {
		p.Cleanup(func() {
			const differ = "SELECT balance, sum(amount) FROM account, ledger GROUP BY 1 HAVING balance <> sum(amount)"
			if rows := simpg.Query(p, "db", differ); len(rows) > 0 {
				p.Fatalf("the balance and the ledger differ: %v", rows[0])
			}
		})
		db, _ := sql.Open("pgx", dsn)
		defer db.Close()
		DepositLocked(p.Context(), db, sameConnection)
	}, simpg.Host(t, "db", simpg.SQL(Schema)), simtest.Control(false))
}

func TestAdvisoryLockOnAnotherConnection(t *testing.T) {
	meantToFail(t)
	checkAdvisoryLock(t, false)
}

func TestAdvisoryLockOnItsConnection(t *testing.T) {
	checkAdvisoryLock(t, true)
}
