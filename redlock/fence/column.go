package fence

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"driftlock/redlock/dialect"
	"driftlock/redlock/internal/sqltext"
)

// A DB is what *sql.DB, *sql.Conn and *sql.Tx have in common.
type DB interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// A Column is a column of a table in which each row keeps the highest fencing token that has claimed or written it.
// Its type is BIGINT NOT NULL DEFAULT 0. One statement compares the token and writes the row, so a writer that is
// paused blocks no other.
//
// In PostgreSQL, the names are folded to lower case. A table that was created with a quoted name such as "Account"
// therefore needs a view.
type Column struct {
	Dialect dialect.Dialect
	Table   string // with or without its schema, such as "shop.account"
	Key     string // the name of the primary key's column
	Fence   string // the name of this column
}

// Claim stores the fencing token in the row with this key, so that no earlier holder can write the row
// any more. Call it for each row before you read that row, and read from the primary:
//
//	err := column.Claim(ctx, db, "alice", fence)
//	// read the balance, and decide
//	err = column.Update(ctx, db, "alice", fence, "balance = {1}", balance-30)
//
// Claim is an UPDATE of this column alone, so triggers run. Its errors are those of Update. A row that
// does not exist can't be claimed: insert it with the token, and let its key refuse a second insert.
func (c Column) Claim(ctx context.Context, db DB, key any, fence uint64) error {
	return c.update(ctx, db, key, fence, "{fence} = {1}", "", nil)
}

// Update writes the row with this key and its fencing token, unless the row has a higher one. If the
// write depends on a read, call Claim before that read. Set is what follows SET in the statement, with
// {1}, {2} and so on for its arguments:
//
//	err := column.Update(ctx, db, "alice", fence, "balance = balance - {1}", 30)
//
// Set is SQL, so values from outside belong in args. It may have comments, but no semicolon.
//
// If there is no such row, the error is sql.ErrNoRows. If the row has a higher token, it is a
// *Stale. Without a token it is ErrMissing. After any other error of the database, the row may
// have been written. The write is never repeated. The highest token allowed is 2⁶³-1.
func (c Column) Update(ctx context.Context, db DB, key any, fence uint64, set string, args ...any) error {
	// The line break ends a comment in set.
	return c.update(ctx, db, key, fence, fmt.Sprintf("{set}\n, {fence} = {%d}", len(args)+1), set, args)
}

// update runs a fenced UPDATE with these assignments. In them, {set} stands for the caller's SQL, and
// the argument after args is the token.
func (c Column) update(
	ctx context.Context, db DB, key any, fence uint64, assignments, set string, args []any,
) error {
	name := fmt.Sprint(c.Table, " ", key)
	if err := c.check(set, len(args)); err != nil {
		return fmt.Errorf("fence: %s: %w", quoted(name), err)
	}
	if err := storable(name, fence); err != nil {
		return err
	}
	key = c.exactKey(key)
	const text = "UPDATE {table} SET %s WHERE {key} = {%d} AND COALESCE({fence}, 0) <= {%d} AND {commits} = 1"
	update := c.statement(db, fmt.Sprintf(text, assignments, len(args)+2, len(args)+1), set)
	res, err := db.ExecContext(ctx, update.Text, update.Args(append(slices.Clip(args), int64(fence), key)...)...)
	if err != nil {
		return failed(name, err)
	}
	switch rows, err := res.RowsAffected(); {
	case err != nil:
		return failed(name, err)
	case rows > 1:
		return failed(name, fmt.Errorf("%d rows were written: the column %s must be unique", rows, c.Key))
	case rows == 0:
		return c.explainNoRows(ctx, db, name, key, fence)
	}
	return nil
}

func (c Column) check(set string, args int) error {
	err := errors.Join(
		c.Dialect.Check(),
		dialect.CheckName("table", c.Table),
		dialect.CheckName("column", c.Key),
		dialect.CheckName("column", c.Fence),
	)
	if err != nil {
		return err
	}
	if err := sqltext.CheckFragment(c.Dialect, set); err != nil {
		return fmt.Errorf("SET %q: %w", set, err)
	}
	if needed := dialect.Arguments(set); needed != args {
		return fmt.Errorf("SET %s needs %d arguments, and %d were given", set, needed, args)
	}
	return nil
}

// exactKey passes an integer to MySQL as text. MySQL compares a text column with a number by
// converting the column, so that the key 0 would match every row that begins with a letter.
func (c Column) exactKey(key any) any {
	if c.Dialect == dialect.MySQL {
		value, _ := driver.DefaultParameterConverter.ConvertValue(key) // the driver may know more types
		if n, isInteger := value.(int64); isInteger {
			return strconv.FormatInt(n, 10)
		}
	}
	return key
}

// statement fills in text. {commits} is 0 if no one could commit a write, which is so on a pooled
// connection without autocommit.
func (c Column) statement(db DB, text, set string) dialect.Statement {
	commits := "1"
	if _, isPool := db.(interface{ Stats() sql.DBStats }); isPool && c.Dialect == dialect.MySQL {
		commits = "(@@autocommit + 0)"
	}
	return c.Dialect.Statement(text,
		"{table}", sqltext.Quote(c.Dialect, c.Table),
		"{key}", sqltext.Quote(c.Dialect, c.Key),
		"{fence}", sqltext.Quote(c.Dialect, c.Fence),
		"{commits}", commits,
		"{set}", set,
	)
}

// explainNoRows returns the result of an update for which the database counted no row.
func (c Column) explainNoRows(ctx context.Context, db DB, name string, key any, fence uint64) error {
	text := "SELECT COALESCE({fence}, 0) FROM {table} WHERE {key} = {1} AND {commits} = 1"
	if c.Dialect == dialect.MySQL {
		var commits bool
		if err := db.QueryRowContext(ctx, c.statement(db, "SELECT {commits}", "").Text).Scan(&commits); err != nil {
			return failed(name, err)
		}
		if !commits {
			return failed(name, sqltext.ErrAutocommit)
		}
		text += " FOR UPDATE" // reads the newest value, not that of the transaction's snapshot
	}
	look := c.statement(db, text, "")
	var highest int64
	switch err := db.QueryRowContext(ctx, look.Text, look.Args(key)...).Scan(&highest); {
	case err != nil:
		return failed(name, err)
	case highest > int64(fence):
		return &Stale{name, fence, uint64(highest)}
	case highest == int64(fence) && c.writesUncounted(ctx, db):
		return nil
	}
	const why = "the update matched no row: it was inserted just now, or a trigger or policy hides it"
	return failed(name, fmt.Errorf("%s: %w", why, sql.ErrNoRows))
}

// writesUncounted reports whether a successful write may count as no row: in MySQL one that changes
// nothing, and in SQLite one through a view.
func (c Column) writesUncounted(ctx context.Context, db DB) bool {
	if c.Dialect != dialect.SQLite {
		return c.Dialect == dialect.MySQL
	}
	catalog, table := "(SELECT * FROM sqlite_temp_master UNION ALL SELECT * FROM sqlite_master)", c.Table
	if schema, name, ok := strings.Cut(c.Table, "."); ok {
		catalog, table = sqltext.Quote(c.Dialect, schema)+".sqlite_master", name
	}
	var kind string
	err := db.QueryRowContext(ctx, "SELECT type FROM "+catalog+" WHERE name = ? COLLATE NOCASE", table).Scan(&kind)
	return err == nil && kind == "view"
}

// failed returns an error of the database about a row or a resource.
func failed(name string, err error) error {
	return fmt.Errorf("fence: %s: %w", quoted(name), sqltext.RedactError(err))
}

// storable returns an error if a column can't hold the token.
func storable(key string, fence uint64) error {
	switch {
	case fence == 0:
		return missing(key)
	case fence > math.MaxInt64:
		return fmt.Errorf("fence: %s: token %d: a column holds at most %d", quoted(key), fence, int64(math.MaxInt64))
	}
	return nil
}
