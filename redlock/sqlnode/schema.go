package sqlnode

import (
	"context"
	"fmt"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/redlock/dialect"
	"driftlock/redlock/internal/sqltext"

	"github.com/jonboulle/clockwork"
)

// Schema returns the statement that creates the table if there is none. Use it in a migration, in
// place of Create.
func Schema(d dialect.Dialect, table string) (string, error) {
	if err := d.Check(); err != nil {
		return "", fmt.Errorf("sqlnode: %w: %w", redlock.ErrBadArgument, err)
	}
	if err := dialect.CheckName("table", table); err != nil {
		return "", fmt.Errorf("sqlnode: %w: %w", redlock.ErrBadArgument, err)
	}
	return statement(d, table, schema).Text, nil
}

// Create creates the node's table if there is none. Several processes may do so at the same time.
// If the table exists, the user needs no right to create one. While the database is busy, Create
// tries again until the timeout of the node is over.
func (n *Node) Create(ctx context.Context) error {
	text, err := Schema(n.dialect, n.table)
	if err != nil {
		return err
	}
	if err := n.checkAutocommit(ctx); err != nil {
		return n.failed("create", err)
	}
	bounded, cancel := context.WithTimeout(ctx, n.timeout)
	defer cancel()
	for pause := time.Millisecond; ; pause = min(2*pause, 50*time.Millisecond) {
		// If another process is creating the table, the error may be anything.
		if _, err = n.db.ExecContext(ctx, text); err == nil || n.exists(ctx) {
			return nil
		}
		if n.dialect.FaultOf(err) != dialect.Again || clock.Sleep(bounded, clockwork.NewRealClock(), pause) != nil {
			return n.failed("create", err)
		}
	}
}

// exists reports whether the table can be read.
func (n *Node) exists(ctx context.Context) bool {
	rows, err := n.db.QueryContext(ctx, statement(n.dialect, n.table, exists).Text)
	if err != nil {
		return false
	}
	defer rows.Close()
	for rows.Next() {
	}
	return rows.Err() == nil
}

// checkAutocommit refuses a MySQL pool whose writes would not be committed.
func (n *Node) checkAutocommit(ctx context.Context) error {
	if n.dialect != dialect.MySQL {
		return nil
	}
	var on bool
	if err := n.db.QueryRowContext(ctx, "SELECT @@autocommit + 0").Scan(&on); err != nil || on {
		return err
	}
	return sqltext.ErrAutocommit
}

func (n *Node) failed(action string, err error) error {
	return fmt.Errorf("sqlnode: %s table %s on %s: %w", action, n.table, n.name, sqltext.RedactError(err))
}
