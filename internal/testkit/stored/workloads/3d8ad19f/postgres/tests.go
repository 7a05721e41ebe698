package postgres

import (
	"context"
	"database/sql"
	"fmt"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"

	_ "github.com/lib/pq"
	"github.com/redis/go-redis/v9"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestFencedWithoutClaim", F: TestFencedWithoutClaim},
	{Name: "TestLostUpdate", F: TestLostUpdate},
	{Name: "TestNoLocking", F: TestNoLocking},
	{Name: "TestNoUniqueKey", F: TestNoUniqueKey},
	{Name: "TestVersionNeverChanges", F: TestVersionNeverChanges},
}

const dsn = "postgres://bank:secret@db:5432/bank?sslmode=disable"

// replica makes a deposit.
func replica(p *sim.Process, db *sql.DB, deposit Deposit) {
	client := redis.NewClient(&redis.Options{Addr: "A:6379"})
	lock := redlock.NewDistributedLock([]*redlock.Lock{redlock.NewLock(client)}, redlock.WithFencing())
	defer lock.Close()
	redlock.Do(p.Context(), lock, "account:1", 10*time.Second, func(ctx context.Context, token redlock.Token) error {
		return deposit(ctx, db, token)
	})
}

func checkDeposits(t *testing.T, deposit Deposit) {
	simtest.Check(t, sim.Service().Durable(), func(p *sim.Process) {
		p.Cleanup(func() {
			const differ = "SELECT balance, sum(amount) FROM account, ledger GROUP BY 1 HAVING balance <> sum(amount)"
			if rows := simpg.Query(p, "db", differ); len(rows) > 0 {
				p.Fatalf("the balance and the ledger differ: %v", rows[0])
			}
		})
		db, _ := sql.Open("postgres", dsn)
		defer db.Close()
		replica(p, db, deposit)
	}, simpg.Host(t, "db", simpg.SQL(Schema)))
}

func TestLostUpdate(t *testing.T) {
	checkDeposits(t, Plain)
}

func TestVersionNeverChanges(t *testing.T) {
	checkDeposits(t, Versioned(0))
}

func TestFencedWithoutClaim(t *testing.T) {
	checkDeposits(t, Fenced(false))
}

// untilDone calls work until it has nothing left to do. The queries must return no rows: never, and after the faults.
func untilDone(t *testing.T, schema, never, undone string, work func(context.Context, *sql.DB) (done bool)) {
	simtest.Check(t, sim.Service().Nodes(0, 0), func(p *sim.Process) {
		p.Cleanup(func() {
			if rows := simpg.Query(p, "db", never); len(rows) > 0 {
				p.Fatalf("done twice: %v", rows)
			}
		})
		p.Eventually("all is done", func() error {
			if rows := simpg.Query(p, "db", undone); len(rows) > 0 {
				return fmt.Errorf("left: %v", rows)
			}
			return nil
		})
		db, _ := sql.Open("postgres", dsn)
		defer db.Close()
		for done := false; !done && p.Sleep(5*time.Second) == nil; {
			ctx, cancel := context.WithTimeout(p.Context(), 5*time.Second)
			done = work(ctx, db)
			cancel()
		}
	}, simpg.Host(t, "db", simpg.SQL(schema)))
}

func checkCharges(t *testing.T, key string) {
	untilDone(t, "CREATE TABLE charge (order_id int "+key+")",
		"SELECT order_id FROM charge GROUP BY 1 HAVING count(*) > 1", "SELECT 7 EXCEPT SELECT order_id FROM charge",
		func(ctx context.Context, db *sql.DB) bool { return Charge(ctx, db, 7) == nil })
}

func TestNoUniqueKey(t *testing.T) { checkCharges(t, "") }

func checkPayments(t *testing.T, locking string) {
	const schema = `CREATE TABLE invoice (id int PRIMARY KEY, paid bool NOT NULL DEFAULT false);
		CREATE TABLE payment (invoice int REFERENCES invoice);
		INSERT INTO invoice VALUES (1), (2)`
	untilDone(t, schema, "SELECT invoice FROM payment GROUP BY 1 HAVING count(*) > 1", "SELECT id FROM invoice WHERE NOT paid",
		func(ctx context.Context, db *sql.DB) bool {
			var open bool // a row that another replica has locked is skipped, but it may come back
			return PayNext(ctx, db, locking) == sql.ErrNoRows &&
				db.QueryRowContext(ctx, "SELECT bool_or(NOT paid) FROM invoice").Scan(&open) == nil && !open
		})
}

func TestNoLocking(t *testing.T) { checkPayments(t, "") }
