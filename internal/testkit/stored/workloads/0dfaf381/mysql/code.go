package mysql

import (
	"context"
	"database/sql"
)

// Schema has a lease, and one account whose balance must always be the sum of its ledger.
const Schema = `
CREATE TABLE lease (name VARCHAR(20) PRIMARY KEY, owner VARCHAR(20), expires DATETIME(6) NOT NULL);
INSERT INTO lease VALUES ('leader', NULL, '1999-01-01');
CREATE TABLE account (id INT PRIMARY KEY, balance INT NOT NULL, fence BIGINT NOT NULL DEFAULT 0);
INSERT INTO account (id, balance) VALUES (1, 0);
CREATE TABLE ledger (id INT AUTO_INCREMENT PRIMARY KEY, amount INT NOT NULL)`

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
