// Package databases opens databases for tests, in PostgreSQL, MariaDB and SQLite. Only this package
// imports the drivers.
package databases

import (
	"context"
	"database/sql"
	"fmt"
	"net/url"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit/testservers"
	"driftlock/redlock/dialect"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	_ "github.com/lib/pq"
	_ "modernc.org/sqlite"
)

// A Database is an open database.
type Database struct {
	*sql.DB
	Dialect dialect.Dialect
	Driver  string
	Source  string // the data source name
}

// All has every dialect.
var All = []dialect.Dialect{dialect.PostgreSQL, dialect.MySQL, dialect.SQLite}

var serial atomic.Int64

// Fresh opens an empty database, in the shared server of its kind or in a new file. It is closed
// when the test ends.
func Fresh(t testing.TB, shared *testservers.Shared, d dialect.Dialect) *Database {
	t.Helper()
	if d == dialect.SQLite {
		return SQLite(t, filepath.Join(t.TempDir(), "test.db"))
	}
	kind := testservers.Postgres
	if d == dialect.MySQL {
		kind = testservers.MariaDB
	}
	return In(t, shared.Server(t, kind))
}

// In opens an empty database in server s.
func In(t testing.TB, s *testservers.Server) *Database {
	t.Helper()
	name := fmt.Sprint("t", serial.Add(1))
	if s.Kind == testservers.MariaDB {
		// With interpolateParams a statement takes one round trip, otherwise three.
		all := Open(t, dialect.MySQL, "mysql", "root@tcp("+s.Addr+")/?interpolateParams=true")
		create(t, all, name)
		return Open(t, dialect.MySQL, "mysql", "root@tcp("+s.Addr+")/"+name+"?interpolateParams=true")
	}
	all := Open(t, dialect.PostgreSQL, "pgx", "postgres://driftlock@"+s.Addr+"/postgres?sslmode=disable")
	create(t, all, name)
	return Open(t, dialect.PostgreSQL, "pgx", "postgres://driftlock@"+s.Addr+"/"+name+"?sslmode=disable")
}

func create(t testing.TB, db *Database, name string) {
	t.Helper()
	if _, err := db.Exec("CREATE DATABASE " + name); err != nil {
		t.Fatal(err)
	}
}

// SQLite opens a database in a file. Writers wait for each other.
func SQLite(t testing.TB, file string) *Database {
	t.Helper()
	return Open(t, dialect.SQLite, "sqlite", "file:"+url.PathEscape(file)+"?_pragma=busy_timeout(2000)&_pragma=journal_mode(WAL)&_txlock=immediate")
}

// Open opens a database with a pool of up to 16 connections.
func Open(t testing.TB, d dialect.Dialect, driver, source string) *Database {
	t.Helper()
	db, err := sql.Open(driver, source)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	db.SetMaxOpenConns(16)
	db.SetMaxIdleConns(8)
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if err := db.PingContext(ctx); err != nil {
		t.Fatal(err)
	}
	return &Database{DB: db, Dialect: d, Driver: driver, Source: source}
}
