// Package sqlnode lets a lock keep its keys in a SQL database instead of Redis. It supports PostgreSQL, MySQL,
// MariaDB and SQLite.
//
//	node, err := sqlnode.New("db1:5432", db, dialect.PostgreSQL) // db is a *sql.DB
//	if err != nil {
//		return err
//	}
//	if err := node.Create(ctx); err != nil { // or put sqlnode.Schema into a migration
//		return err
//	}
//	lock, err := redlock.New([]redlock.Node{node})
//
// Import a driver yourself, because this package imports none. A lock may have several independent databases as its
// nodes, and may mix them with Redis servers.
//
// # Settings for safety
//
// A lock is safe only if its nodes forget no key before it expires. Otherwise a crash can give the lock to two
// holders. PostgreSQL, MySQL and MariaDB are safe with their default settings. Check that yours still has them:
//
//   - PostgreSQL: keep synchronous_commit on, and do not make the table UNLOGGED.
//   - MySQL and MariaDB: keep innodb_flush_log_at_trx_commit=1.
//   - SQLite: to survive a power loss, set PRAGMA synchronous to FULL in WAL mode, or to EXTRA with a rollback
//     journal. The driver mattn/go-sqlite3 sets NORMAL unless its data source name has _sync.
//   - Do not fail over to an asynchronous replica, which may lack the latest keys.
//
// Keys expire by the wall clock of the database server.
//
// # Settings for availability
//
// A renewal that cannot reach the database in time loses the lock. To prevent that:
//
//   - If the application limits its pool with SetMaxOpenConns, give the lock its own sql.DB. Otherwise the
//     transactions of the protected work can take every connection.
//   - With SQLite, give the lock its own file, because a write transaction blocks all other writers.
//   - With lib/pq, leave the lock's pool unlimited, or use pgx. A dead connection of lib/pq keeps its place in the
//     pool until TCP gives up.
//   - Keep [WithTimeout] below half of the TTL, because renewals wait behind a statement that hangs. The default is 5
//     s.
//
// Each statement must commit by itself, so a MySQL connection with autocommit=0 is refused. Never send BEGIN through
// sql.DB.Exec, which leaves a transaction open on a pooled connection.
//
// With go-sql-driver/mysql, set interpolateParams=true. Otherwise each statement is prepared first, and an acquire
// takes three round trips. After half a second without requests, a node also pings the database first.
//
// # The table
//
// Each key has a row with its owner, the time at which it expires, and its highest fencing token. Keys of more than
// 255 bytes are stored as their SHA-256.
//
// A release deletes the row, unless the lock uses fencing: then the row stays permanently, so that no token is
// granted twice. A key that expires without a release also leaves its row, which [Node.Tidy] deletes.
//
// This package is tested with PostgreSQL 15 (pgx and lib/pq), MariaDB 10.11 and SQLite 3 (modernc.org/sqlite). MySQL
// gets the same statements as MariaDB.
package sqlnode

import (
	"database/sql"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"driftlock/redlock"
	"driftlock/redlock/dialect"
	"driftlock/redlock/internal/sqltext"
)

// An Option changes a setting of a node. A nil Option does nothing.
type Option func(*Node)

// Table is the default name of the table.
const Table = "redlock"

// WithTable sets the name of the table, with or without its schema, such as "locks.redlock".
func WithTable(name string) Option { return func(n *Node) { n.table = name } }

// WithTimeout sets how long a batch of requests may take. The default is 5 s. Callers of the lock
// don't wait that long (redlock.WithNodeTimeout). Renewals wait behind a batch that hangs, so keep
// it below half of the TTL.
func WithTimeout(d time.Duration) Option { return func(n *Node) { n.timeout = d } }

// A Node is a table in a database. It is safe for concurrent use.
type Node struct {
	name    string
	db      *sql.DB
	dialect dialect.Dialect
	table   string
	timeout time.Duration
	sql     statements
	fenced  atomic.Bool // the last acquire had a fencing token, so the next release probably needs end

	answeredAt atomic.Pointer[time.Time] // when the last batch ended; nil if it failed
	latency    atomic.Int64              // how long the last answered request took, in nanoseconds
	abandoned  atomic.Int32              // calls of the driver that no batch waits for any more
}

// New returns a node over db, which the caller must close. Each node of a lock needs another name,
// such as the address of its database. Errors show it, without a password.
// Several locks may share a node.
//
// New sends nothing to the database. If an argument is not allowed, the error is
// redlock.ErrBadArgument.
func New(name string, db *sql.DB, d dialect.Dialect, opts ...Option) (*Node, error) {
	n := &Node{name: sqltext.Redact(name), db: db, dialect: d, table: Table, timeout: 5 * time.Second}
	for _, o := range opts {
		if o != nil {
			o(n)
		}
	}
	err := errors.Join(d.Check(), dialect.CheckName("table", n.table))
	switch {
	case name == "":
		err = errors.Join(err, errors.New("the name is empty"))
	case db == nil:
		err = errors.Join(err, errors.New("db is nil"))
	case n.timeout <= 0:
		err = errors.Join(err, fmt.Errorf("timeout %v: must be more than 0", n.timeout))
	}
	if err != nil {
		return nil, fmt.Errorf("sqlnode: %w: %w", redlock.ErrBadArgument, err)
	}
	n.sql = newStatements(d, n.table)
	return n, nil
}

// Name implements redlock.Node.
func (n *Node) Name() string { return n.name }

// Store returns the database. Two nodes of a lock must not share one, even with different tables.
func (n *Node) Store() any { return n.db }

// check returns an error if the table can't hold what r asks for.
func check(r *redlock.Request) error {
	switch {
	case r.Op < redlock.OpAcquire || r.Op > redlock.OpRelease:
		return fmt.Errorf("unknown %v", r.Op)
	case len(r.Owner) > 255:
		return fmt.Errorf("the owner has %d bytes, and at most 255 are allowed", len(r.Owner))
	case r.Fence > math.MaxInt64:
		return fmt.Errorf("fencing token %d: a database holds at most %d", r.Fence, int64(math.MaxInt64))
	case r.Op != redlock.OpRelease && r.TTL < time.Millisecond:
		return fmt.Errorf("TTL %v: must be at least 1ms", r.TTL)
	}
	return nil
}
