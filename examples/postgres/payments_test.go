package bank

import (
	"context"
	"database/sql"
	"fmt"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"

	_ "github.com/lib/pq"
)

// untilDone calls work until it has nothing left to do. The queries must return no rows: never, and after the faults.
func untilDone(t *testing.T, driver, schema, never, undone string, work func(context.Context, *sql.DB) (done bool)) {
	needPostgres(t)
	options := []sim.Option{simpg.Host(t, "db", simpg.SQL(schema))}
	if driver == "postgres" { // lib/pq ignores a deadline on a silent connection
		options = append(options, simtest.AllowWarnings("stuck-call"))
	}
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
		db, _ := sql.Open(driver, dsn+"?sslmode=disable")
		defer db.Close()
		for done := false; !done && p.Sleep(5*time.Second) == nil; {
			ctx, cancel := context.WithTimeout(p.Context(), 5*time.Second)
			done = work(ctx, db)
			cancel()
		}
	}, options...)
}

func checkCharges(t *testing.T, key string) {
	untilDone(t, "postgres", "CREATE TABLE charge (order_id int "+key+")",
		"SELECT order_id FROM charge GROUP BY 1 HAVING count(*) > 1", "SELECT 7 EXCEPT SELECT order_id FROM charge",
		func(ctx context.Context, db *sql.DB) bool { return Charge(ctx, db, 7) == nil })
}

func TestUniqueKey(t *testing.T) {
	checkCharges(t, "UNIQUE")
}

func TestNoUniqueKey(t *testing.T) {
	meantToFail(t)
	checkCharges(t, "")
}

func checkPayments(t *testing.T, locking string) {
	const schema = `CREATE TABLE invoice (id int PRIMARY KEY, paid bool NOT NULL DEFAULT false);
		CREATE TABLE payment (invoice int REFERENCES invoice);
		INSERT INTO invoice VALUES (1), (2)`
	untilDone(t, "pgx", schema, "SELECT invoice FROM payment GROUP BY 1 HAVING count(*) > 1", "SELECT id FROM invoice WHERE NOT paid",
		func(ctx context.Context, db *sql.DB) bool {
			var open bool // a row that another replica has locked is skipped, but it may come back
			return PayNext(ctx, db, locking) == sql.ErrNoRows &&
				db.QueryRowContext(ctx, "SELECT bool_or(NOT paid) FROM invoice").Scan(&open) == nil && !open
		})
}

func TestSkipLocked(t *testing.T) {
	checkPayments(t, "FOR UPDATE SKIP LOCKED")
}

func TestNoLocking(t *testing.T) {
	meantToFail(t)
	checkPayments(t, "")
}
