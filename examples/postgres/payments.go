package bank

import (
	"context"
	"database/sql"
)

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
