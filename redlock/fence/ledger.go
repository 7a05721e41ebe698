package fence

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"driftlock/redlock/dialect"
	"driftlock/redlock/internal/sqltext"
)

// A Ledger is a table with the highest fencing token of each resource. A resource is whatever your
// transactions write under one lock. Each transaction begins with Admit, which locks the row of the
// resource until the transaction ends. Read in that transaction, or else after Claim.
//
// A writer that is paused in its transaction keeps others waiting. Let the server end such
// transactions, with idle_in_transaction_session_timeout in PostgreSQL or wait_timeout in MySQL.
type Ledger struct {
	Dialect dialect.Dialect
	Table   string // any name, such as "fence"
}

const (
	ledgerSchema = `CREATE TABLE IF NOT EXISTS {table} (
	resource {bytes} NOT NULL PRIMARY KEY,
	fence    BIGINT NOT NULL -- the highest token so far
){engine}`

	ledgerAdmit = `INSERT INTO {table} AS seen (resource, fence) VALUES ({1}, {2})
ON CONFLICT (resource) DO UPDATE SET fence = excluded.fence WHERE seen.fence <= excluded.fence`
	ledgerLook = `SELECT fence FROM {table} WHERE resource = {1}`

	ledgerAdmitMySQL = `INSERT INTO {table} (resource, fence) VALUES ({1}, {2})
ON DUPLICATE KEY UPDATE fence = GREATEST(fence, VALUES(fence))`
	ledgerLookMySQL = ledgerLook + ` FOR UPDATE` // reads the newest value, not that of the transaction's snapshot
)

func (l Ledger) statement(text string) dialect.Statement {
	table := sqltext.Quote(l.Dialect, l.Table)
	return l.Dialect.Statement(text, "{table}", table, "{bytes}", l.Dialect.Bytes(), "{engine}", l.Dialect.Engine())
}

func (l Ledger) check() error {
	if err := errors.Join(l.Dialect.Check(), dialect.CheckName("table", l.Table)); err != nil {
		return fmt.Errorf("fence: %w", err)
	}
	return nil
}

// Schema returns the statement that creates the table if there is none.
func (l Ledger) Schema() (string, error) {
	if err := l.check(); err != nil {
		return "", err
	}
	return l.statement(ledgerSchema).Text, nil
}

// Admit returns nil if tx may write to resource. If a higher token came before, the error is a
// *Stale. After any error, roll back.
func (l Ledger) Admit(ctx context.Context, tx *sql.Tx, resource string, fence uint64) error {
	if err := errors.Join(l.check(), storable(resource, fence)); err != nil {
		return err
	}
	admit, look := l.statement(ledgerAdmit), l.statement(ledgerLook)
	if l.Dialect == dialect.MySQL {
		admit, look = l.statement(ledgerAdmitMySQL), l.statement(ledgerLookMySQL)
	}
	res, err := tx.ExecContext(ctx, admit.Text, admit.Args(dialect.Key(resource), int64(fence))...)
	if err != nil {
		return failed(resource, err)
	}
	if rows, err := res.RowsAffected(); l.Dialect != dialect.MySQL && (err != nil || rows > 0) {
		return err
	}
	var highest int64
	if err := tx.QueryRowContext(ctx, look.Text, look.Args(dialect.Key(resource))...).Scan(&highest); err != nil {
		return failed(resource, err)
	}
	if uint64(highest) > fence {
		return &Stale{resource, fence, uint64(highest)}
	}
	return nil
}

// Claim commits the fencing token, so that no earlier holder can write to resource any more. It waits
// for one that is in its transaction. Call it before you read outside the transaction that writes, and
// read from the primary. If a higher token came before, the error is a *Stale.
func (l Ledger) Claim(ctx context.Context, db *sql.DB, resource string, fence uint64) error {
	return l.Do(ctx, db, resource, fence, func(*sql.Tx) error { return nil })
}

// Do runs write in a transaction that begins with Admit, and commits it if there was no error.
// Write must not commit or roll back. After an error the token is rolled back too, and claims nothing.
func (l Ledger) Do(ctx context.Context, db *sql.DB, resource string, fence uint64, write func(tx *sql.Tx) error) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return failed(resource, err)
	}
	defer tx.Rollback() // after a commit it does nothing
	if err := l.Admit(ctx, tx, resource, fence); err != nil {
		return err
	}
	if err := write(tx); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil {
		return failed(resource, err)
	}
	return nil
}
