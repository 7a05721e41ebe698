package mysql

import (
	"context"
	"database/sql"
	"testing"

	"driftlock/sim"
	"driftlock/sim/simmysql"
	"driftlock/sim/simtest"

	_ "github.com/go-sql-driver/mysql"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestLostUpdate", F: TestLostUpdate},
}

// readTimeout ends a wait on a silent connection. A context would not do, because the driver ignores it in a COMMIT.
const dsn = "bank:secret@tcp(db:3306)/bank?parseTime=true&readTimeout=1m"

// check runs code that uses no Redis, so there is no lock that the negative control could take away.
func check(t *testing.T, migrate func(dsn string) error, work func(*sim.Process, *sql.DB)) {
	simtest.Check(t, sim.Service().Nodes(0, 0), func(p *sim.Process) {
		db, _ := sql.Open("mysql", dsn)
		defer db.Close()
		work(p, db)
	}, simmysql.Host(t, "db", migrate), simtest.Control(false))
}

func checkBalance(p *sim.Process) {
	const differ = "SELECT balance, SUM(amount) FROM account, ledger GROUP BY 1 HAVING balance <> SUM(amount)"
	if rows := simmysql.Query(p, "db", differ); len(rows) > 0 {
		p.Fatalf("the balance and the ledger differ: %v", rows[0])
	}
}

func checkDeposits(t *testing.T, deposit func(context.Context, *sql.DB) error) {
	check(t, simmysql.SQL(Schema), func(p *sim.Process, db *sql.DB) {
		p.Cleanup(func() { checkBalance(p) })
		deposit(p.Context(), db)
	})
}

func TestLostUpdate(t *testing.T) {
	checkDeposits(t, func(ctx context.Context, db *sql.DB) error { return Deposit(ctx, db, "") })
}
