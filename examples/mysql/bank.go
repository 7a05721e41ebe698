// Package bank is ordinary code with MySQL, which knows nothing of the simulator. Each of its four parts has a form that looks
// right and is not, and a fix. The tests run it against a real server.
package bank

import (
	"context"
	"database/sql"
	"time"

	"gorm.io/gorm"
)

// Schema has a lease, and one account whose balance must always be the sum of its ledger.
const Schema = `
CREATE TABLE lease (name VARCHAR(20) PRIMARY KEY, owner VARCHAR(20), expires DATETIME(6) NOT NULL);
INSERT INTO lease VALUES ('leader', NULL, '1999-01-01');
CREATE TABLE account (id INT PRIMARY KEY, balance INT NOT NULL, fence BIGINT NOT NULL DEFAULT 0);
INSERT INTO account (id, balance) VALUES (1, 0);
CREATE TABLE ledger (id INT AUTO_INCREMENT PRIMARY KEY, amount INT NOT NULL)`

// Lead works for as long as it has the lease. Without an allowance, it trusts its clock to run as fast as the server's.
func Lead(ctx context.Context, db *sql.DB, me string, allowance time.Duration, work func(context.Context)) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second-allowance)
	defer cancel()
	const take = "UPDATE lease SET owner = ?, expires = NOW(6) + INTERVAL 10 SECOND WHERE name = 'leader' AND expires < NOW(6)"
	result, err := db.ExecContext(ctx, take, me)
	if err != nil {
		return
	}
	if n, _ := result.RowsAffected(); n == 1 && ctx.Err() == nil {
		work(ctx)
	}
}

// A Database is a pool, or one of its connections.
type Database interface {
	BeginTx(context.Context, *sql.TxOptions) (*sql.Tx, error)
}

// Deposit reads a balance and writes a new one, in one transaction. Unlike PostgreSQL's, MySQL's REPEATABLE READ does not
// notice a write since the read, so locking must be "FOR UPDATE".
func Deposit(ctx context.Context, db Database, locking string) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	var balance int
	if err := tx.QueryRowContext(ctx, "SELECT balance FROM account WHERE id = 1 "+locking).Scan(&balance); err != nil {
		return err
	}
	if _, err := tx.ExecContext(ctx, "UPDATE account SET balance = ? WHERE id = 1", balance+10); err != nil {
		return err
	}
	if _, err := tx.ExecContext(ctx, "INSERT INTO ledger (amount) VALUES (?)", 10); err != nil {
		return err
	}
	return tx.Commit()
}

// DepositLocked makes a deposit under GET_LOCK. That lock ends with its connection, so the work must use the same one.
func DepositLocked(ctx context.Context, db *sql.DB, sameConnection bool) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	var got int
	if err := conn.QueryRowContext(ctx, "SELECT GET_LOCK(?, ?)", "account", 20).Scan(&got); err != nil || got != 1 {
		return err
	}
	defer conn.ExecContext(ctx, "DO RELEASE_LOCK('account')")
	if sameConnection {
		return Deposit(ctx, conn, "")
	}
	return Deposit(ctx, db, "")
}

// An Order may be placed twice, because FirstOrCreate reads and then inserts.
type Order struct {
	gorm.Model
	Reference string `gorm:"size:20"`
}

// A UniqueOrder cannot. An index that the model lacks would not do, because AutoMigrate drops it.
type UniqueOrder struct {
	gorm.Model
	Reference string `gorm:"size:20;uniqueIndex"`
}

// TableName is for GORM.
func (UniqueOrder) TableName() string { return "orders" }

// PlaceOrder migrates the table of a model, as a replica does at its start, and places an order unless it exists.
func PlaceOrder(db *gorm.DB, model any) error {
	if err := db.AutoMigrate(model); err != nil {
		return err
	}
	return db.FirstOrCreate(&Order{}, Order{Reference: "r1"}).Error
}
