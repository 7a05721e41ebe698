package postgres

import (
	"context"
	"database/sql"
	"time"

	"driftlock/redlock"
	"driftlock/redlock/dialect"
	"driftlock/redlock/fence"

	_ "github.com/lib/pq"
)

// Schema has one account. Its balance must always be the sum of its ledger.
const Schema = `
CREATE TABLE account (id int PRIMARY KEY, balance int NOT NULL, version int NOT NULL DEFAULT 0, fence bigint NOT NULL DEFAULT 0);
CREATE TABLE ledger (id serial PRIMARY KEY, amount int NOT NULL);
CREATE FUNCTION book() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO ledger (amount) VALUES (10); RETURN NULL; END';
CREATE TRIGGER book AFTER UPDATE OF balance ON account FOR EACH ROW EXECUTE FUNCTION book();
INSERT INTO account VALUES (1, 0)`

// A Deposit adds 10 to the account, under a lock in Redis.
type Deposit func(ctx context.Context, db *sql.DB, token redlock.Token) error

// checkLimits stands for the work between a read and its write.
func checkLimits() { time.Sleep(100 * time.Millisecond) }

// Plain trusts the lock. But its UPDATE may arrive after the lock has gone to another replica.
func Plain(ctx context.Context, db *sql.DB, _ redlock.Token) error {
	var balance int
	if err := db.QueryRowContext(ctx, "SELECT balance FROM account WHERE id = 1").Scan(&balance); err != nil {
		return err
	}
	checkLimits()
	_, err := db.ExecContext(ctx, "UPDATE account SET balance = $1 WHERE id = 1", balance+10)
	return err
}

// Versioned writes only if the row still has the version that it has read. The broken form has a step of 0, so that
// the version never changes.
func Versioned(step int) Deposit {
	return func(ctx context.Context, db *sql.DB, _ redlock.Token) error {
		var balance, version int
		row := db.QueryRowContext(ctx, "SELECT balance, version FROM account WHERE id = 1")
		if err := row.Scan(&balance, &version); err != nil {
			return err
		}
		checkLimits()
		_, err := db.ExecContext(ctx, "UPDATE account SET balance = $1, version = $2 WHERE id = 1 AND version = $3",
			balance+10, version+step, version)
		return err
	}
}

var accounts = fence.Column{Dialect: dialect.PostgreSQL, Table: "account", Key: "id", Fence: "fence"}

// Fenced writes with the lock's fencing token. The broken form does not claim the row before it reads.
func Fenced(claims bool) Deposit {
	return func(ctx context.Context, db *sql.DB, token redlock.Token) error {
		fencingToken, _ := token.Fence()
		if claims {
			if err := accounts.Claim(ctx, db, 1, fencingToken); err != nil {
				return err
			}
		}
		var balance int
		if err := db.QueryRowContext(ctx, "SELECT balance FROM account WHERE id = 1").Scan(&balance); err != nil {
			return err
		}
		checkLimits()
		return accounts.Update(ctx, db, 1, fencingToken, "balance = {1}", balance+10)
	}
}

// Charge charges an order once, however often it is called. That holds only if order_id is a unique key: without one, two
// calls can both see no charge.
func Charge(ctx context.Context, db *sql.DB, order int) error {
	var charged bool
	err := db.QueryRowContext(ctx, "SELECT EXISTS (SELECT FROM charge WHERE order_id = $1)", order).Scan(&charged)
	if err != nil || charged {
		return err
	}
	_, err = db.ExecContext(ctx, "INSERT INTO charge (order_id) VALUES ($1) ON CONFLICT DO NOTHING", order)
	return err
}

// PayNext pays an open invoice. With the locking clause "FOR UPDATE SKIP LOCKED", no other replica takes the same.
func PayNext(ctx context.Context, db *sql.DB, locking string) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	var invoice int
	if err := tx.QueryRowContext(ctx, "SELECT id FROM invoice WHERE NOT paid ORDER BY id LIMIT 1 "+locking).Scan(&invoice); err != nil {
		return err
	}
	if _, err := tx.ExecContext(ctx, "INSERT INTO payment (invoice) VALUES ($1)", invoice); err != nil {
		return err
	}
	if _, err := tx.ExecContext(ctx, "UPDATE invoice SET paid = true WHERE id = $1", invoice); err != nil {
		return err
	}
	return tx.Commit()
}
