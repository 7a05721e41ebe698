package bank

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simmysql"
	"driftlock/sim/simtest"

	"github.com/go-sql-driver/mysql"
	driver "gorm.io/driver/mysql"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"
)

// readTimeout ends a wait on a silent connection. A context would not do, because the driver ignores it in a COMMIT.
const dsn = "bank:secret@tcp(db:3306)/bank?parseTime=true&readTimeout=1m"

func init() { mysql.SetLogger(&mysql.NopLogger{}) }

// check runs code that uses no Redis, so there is no lock that the negative control could take away.
func check(t *testing.T, migrate func(dsn string) error, work func(*sim.Process, *sql.DB)) {
	needMySQL(t)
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

// To see the report: FAIL=1 go test -run 'TestLostUpdate$' -rapid.seed=1 -rapid.nofailfile
func TestLostUpdate(t *testing.T) {
	meantToFail(t)
	checkDeposits(t, func(ctx context.Context, db *sql.DB) error { return Deposit(ctx, db, "") })
}

func TestForUpdate(t *testing.T) {
	checkDeposits(t, func(ctx context.Context, db *sql.DB) error { return Deposit(ctx, db, "FOR UPDATE") })
}

func TestGetLockBesideThePool(t *testing.T) {
	meantToFail(t)
	checkDeposits(t, func(ctx context.Context, db *sql.DB) error { return DepositLocked(ctx, db, false) })
}

func TestGetLockOnItsConnection(t *testing.T) {
	checkDeposits(t, func(ctx context.Context, db *sql.DB) error { return DepositLocked(ctx, db, true) })
}

func checkLease(t *testing.T, allowance time.Duration) {
	check(t, simmysql.SQL(Schema), func(p *sim.Process, db *sql.DB) {
		for range 20 {
			Lead(p.Context(), db, p.Name(), allowance, func(ctx context.Context) {
				defer p.Critical("leader")()
				<-ctx.Done()
			})
			p.Sleep(time.Second)
		}
	})
}

// The clocks may drift apart by 1 %, which is 100 ms of the lease.
func TestLeaseWithoutAllowance(t *testing.T) {
	meantToFail(t)
	checkLease(t, 0)
}

func TestLeaseWithAllowance(t *testing.T) {
	checkLease(t, 250*time.Millisecond)
}

func checkOrders(t *testing.T, model any) {
	migrate := func(dsn string) error {
		db, err := gorm.Open(driver.Open(dsn))
		if err != nil {
			return err
		}
		return db.AutoMigrate(model)
	}
	check(t, migrate, func(p *sim.Process, pool *sql.DB) {
		p.Cleanup(func() {
			if rows := simmysql.Query(p, "db", "SELECT id FROM orders"); len(rows) > 1 {
				p.Fatalf("%d orders", len(rows))
			}
		})
		if db, err := gorm.Open(driver.New(driver.Config{Conn: pool}), &gorm.Config{Logger: logger.Discard}); err == nil {
			PlaceOrder(db.WithContext(p.Context()), model)
		}
	})
}

func TestOrderTwice(t *testing.T) {
	meantToFail(t)
	checkOrders(t, &Order{})
}

func TestUniqueOrder(t *testing.T) {
	checkOrders(t, &UniqueOrder{})
}
