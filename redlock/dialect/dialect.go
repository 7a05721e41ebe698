// Package dialect hides where SQL databases differ: placeholders, the server's clock, and what
// the errors of their drivers mean. It imports no driver.
package dialect

import (
	"fmt"
	"regexp"
)

// A Dialect is a family of SQL databases.
type Dialect uint8

const (
	PostgreSQL Dialect = iota + 1 // 12 or later
	MySQL                         // MySQL 5.7 or later, MariaDB 10.4 or later
	SQLite                        // 3.24 or later
)

// String returns the name of d, such as "MySQL".
func (d Dialect) String() string {
	switch d {
	case PostgreSQL:
		return "PostgreSQL"
	case MySQL:
		return "MySQL"
	case SQLite:
		return "SQLite"
	}
	return fmt.Sprintf("dialect %d", uint8(d))
}

// Check returns an error unless d is one of the constants.
func (d Dialect) Check() error {
	if d < PostgreSQL || d > SQLite {
		return fmt.Errorf("unknown %v: use dialect.PostgreSQL, dialect.MySQL or dialect.SQLite", d)
	}
	return nil
}

// Now returns an expression for the wall clock of the server: milliseconds since 1970 in UTC,
// rounded down. PostgreSQL reads the clock when it evaluates the expression, the others when the
// statement begins.
func (d Dialect) Now() string {
	switch d {
	case PostgreSQL:
		return "floor(extract(epoch FROM clock_timestamp()) * 1000)::bigint"
	case MySQL:
		return "(TIMESTAMPDIFF(MICROSECOND, '1970-01-01 00:00:00', UTC_TIMESTAMP(3)) DIV 1000)"
	}
	// These parts are exact, and 'now' is the same instant in a whole statement.
	return "(CAST(strftime('%s', 'now') AS INTEGER) * 1000 + CAST(substr(strftime('%f', 'now'), 4) AS INTEGER))"
}

// Bytes returns the type of a column for up to 255 bytes. It can be the primary key, and is
// compared byte by byte.
func (d Dialect) Bytes() string {
	switch d {
	case PostgreSQL:
		return "BYTEA"
	case MySQL:
		return "VARBINARY(255)"
	}
	return "BLOB"
}

// Engine returns the end of a CREATE TABLE. In MySQL it asks for a table that survives a crash.
func (d Dialect) Engine() string {
	if d == MySQL {
		return " ENGINE=InnoDB"
	}
	return ""
}

var name = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]{0,62}(\.[A-Za-z_][A-Za-z0-9_]{0,62})?$`)

// CheckName returns an error unless s is a plain name, such as "orders" or "shop.orders". Names
// become part of a statement, so nothing else is safe. What says what s names.
func CheckName(what, s string) error {
	if !name.MatchString(s) {
		return fmt.Errorf("%s name %.64q: use up to 63 letters, digits and _, with or without a schema and a dot before it", what, s)
	}
	return nil
}
