package bank

import (
	"context"
	"database/sql"
	"errors"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/redlock/dialect"
	"driftlock/redlock/fence"
	"driftlock/redlock/sqlnode"
	"driftlock/sim"
	"driftlock/sim/simmysql"
	"driftlock/sim/simtest"
)

// withLockTable is a migration for a lock that keeps its keys in the database.
func withLockTable(dsn string) error {
	db, _ := sql.Open("mysql", dsn)
	defer db.Close()
	node, _ := sqlnode.New("db", db, dialect.MySQL)
	return errors.Join(node.Create(context.Background()), simmysql.SQL(Schema)(dsn))
}

func openLock(options ...redlock.Option) (_ *redlock.DistributedLock, db *sql.DB) {
	db, _ = sql.Open("mysql", dsn+"&interpolateParams=true")
	node, _ := sqlnode.New("db", db, dialect.MySQL)
	lock, _ := redlock.New([]redlock.Node{node}, append(options, redlock.WithRetry(redlock.Between(time.Second, 2*time.Second).Times(15)))...)
	return lock, db
}

func TestSQLNode(t *testing.T) {
	needMySQL(t)
	simtest.Check(t, sim.Service().Nodes(0, 0), func(p *sim.Process) {
		lock, db := openLock()
		defer db.Close()
		defer lock.Close()
		if token, err := lock.Acquire(p.Context(), "k", 10*time.Second); err == nil && token.Remaining() > 0 {
			defer p.Critical("work")()
			p.Sleep(token.Remaining())
		}
	}, simmysql.Host(t, "db", withLockTable), simtest.Control(false))
}

// checkFence makes deposits in which the write may come after the lease. The column booked counts them.
func checkFence(t *testing.T, isFenced bool) {
	needMySQL(t)
	accounts := fence.Column{Dialect: dialect.MySQL, Table: "account", Key: "id", Fence: "fence"}
	migrate := func(dsn string) error {
		return errors.Join(withLockTable(dsn), simmysql.SQL("ALTER TABLE account ADD booked INT NOT NULL DEFAULT 0")(dsn))
	}
	simtest.Check(t, sim.Service().Nodes(0, 0), func(p *sim.Process) {
		p.Cleanup(func() {
			if rows := simmysql.Query(p, "db", "SELECT balance, booked FROM account WHERE balance <> booked"); len(rows) > 0 {
				p.Fatalf("a deposit is lost: %v", rows[0])
			}
		})
		lock, db := openLock(redlock.WithFencing())
		defer db.Close()
		defer lock.Close()
		redlock.Do(p.Context(), lock, "account:1", 10*time.Second, func(ctx context.Context, token redlock.Token) error {
			fencingToken, _ := token.Fence()
			if isFenced {
				if err := accounts.Claim(ctx, db, 1, fencingToken); err != nil {
					return err
				}
			}
			var balance int
			if err := db.QueryRowContext(ctx, "SELECT balance FROM account WHERE id = 1").Scan(&balance); err != nil {
				return err
			}
			p.Sleep(100 * time.Millisecond)
			if !isFenced {
				_, err := db.ExecContext(ctx, "UPDATE account SET balance = ?, booked = booked + 10", balance+10)
				return err
			}
			return accounts.Update(ctx, db, 1, fencingToken, "balance = {1}, booked = booked + 10", balance+10)
		})
	}, simmysql.Host(t, "db", migrate), simtest.Control(false))
}

func TestFence(t *testing.T) {
	checkFence(t, true)
}

func TestWithoutFence(t *testing.T) {
	meantToFail(t)
	checkFence(t, false)
}
