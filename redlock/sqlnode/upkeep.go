package sqlnode

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"driftlock/redlock/dialect"
	"driftlock/redlock/internal/sqltext"
)

// Tidy deletes the rows of keys that expired without a release, and returns their number. Rows with
// a fencing token stay, because a token must never be granted twice. The lock works without Tidy:
// call it now and then if keys are rarely used again.
func (n *Node) Tidy(ctx context.Context) (int64, error) {
	if err := n.checkAutocommit(ctx); err != nil {
		return 0, n.failed("tidy", err)
	}
	const tidy = `DELETE FROM {table} WHERE fence = 0 AND expires < {now}`
	res, err := n.db.ExecContext(ctx, statement(n.dialect, n.table, tidy).Text)
	if err != nil {
		return 0, n.failed("tidy", err)
	}
	return res.RowsAffected()
}

// RunID identifies the server, for redlock.WithRunIDCheck. It is the system identifier of PostgreSQL
// (which replicas share), server_uuid of MySQL, server_uid of MariaDB, or the file of SQLite. It is
// empty for a database in memory, and for a MariaDB without server_uid.
func (n *Node) RunID(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, n.timeout)
	defer cancel()
	query := map[dialect.Dialect]string{
		dialect.PostgreSQL: "SELECT 'id', system_identifier::text FROM pg_control_system()",
		dialect.MySQL:      "SHOW VARIABLES WHERE Variable_name IN ('server_uuid', 'server_uid')",
		dialect.SQLite:     "SELECT name, file FROM pragma_database_list WHERE name = 'main'",
	}[n.dialect]
	var name, id string
	err := n.db.QueryRowContext(ctx, query).Scan(&name, &id)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return "", fmt.Errorf("sqlnode: identify %s: %w", n.name, sqltext.RedactError(err))
	}
	return strings.TrimSpace(id), nil
}
