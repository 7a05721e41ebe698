package sqltest

import (
	"database/sql"
	"errors"
	"strings"
	"testing"

	"driftlock/redlock"
	"driftlock/redlock/dialect"
	"driftlock/redlock/fence"
	"driftlock/redlock/sqlnode"
	"driftlock/redlock/sqlnode/sqltest/databases"
)

func wantCount(t *testing.T, db *databases.Database, rows string, want int) {
	t.Helper()
	var got int
	if err := db.QueryRow("SELECT count(*) FROM " + rows).Scan(&got); err != nil || got != want {
		t.Errorf("%s: %d rows, %v; want %d", rows, got, err, want)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// reopen opens the same database with more settings.
func reopen(t *testing.T, db *databases.Database, settings string) *databases.Database {
	t.Helper()
	return databases.Open(t, db.Dialect, db.Driver, db.Source+"&"+settings)
}

func TestSetCannotCutOffTheCondition(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *databases.Database) {
		c := newAccounts(t, db)
		for _, rest := range []string{"-- in cents", "-- it's; /*", "/* ; */", "+ 0 * length('a'';--/*')"} {
			if err := c.Update(t.Context(), db, 1, 39, "balance = {1} "+rest, 1); !errors.Is(err, fence.ErrStale) {
				t.Errorf("a stale write with %q: %v", rest, err)
			}
			must(t, c.Update(t.Context(), db, 1, 41, "balance = balance + {1} "+rest, 1))
		}
		for rest, want := range map[string]string{
			";": "semicolon", "-- it's\n; -- it's": "semicolon", `+ length('\'); -- '`: "semicolon",
			"/* in cents": "closing", "\x00": "NUL", "+ length('{1}')": "quotes",
		} {
			wantError(t, c.Update(t.Context(), db, 1, 41, "balance = {1} "+rest, 1), want)
		}
		wantCount(t, db, "account WHERE id = 1 AND balance = 104 OR id = 2 AND balance = 100", 2)
	})
}

func TestSetCannotBindTheFencingToken(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *databases.Database) {
		c := newAccounts(t, db)
		for _, placeholder := range []string{"$1", "?", "?1", ":amount"} {
			if err := c.Update(t.Context(), db, 1, 41, "balance = "+placeholder); err == nil {
				t.Errorf("%s was bound without an argument", placeholder)
			}
		}
		must(t, c.Update(t.Context(), db, 1, 41, "balance = balance + length('$1?')"))
		wantCount(t, db, "account WHERE id = 1 AND balance = 103", 1)
	})
}

func TestKeywordsAsNames(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *databases.Database) {
		quote := strings.NewReplacer().Replace
		if db.Dialect == dialect.MySQL {
			quote = strings.NewReplacer(`"`, "`").Replace
		}
		exec(t, db, quote(`CREATE TABLE "order" ("user" VARCHAR(20) PRIMARY KEY, v INT, "limit" BIGINT)`))
		exec(t, db, quote(`INSERT INTO "order" VALUES ('alice', 0, 0), ('driftlock', 0, 0)`))
		c := fence.Column{Dialect: db.Dialect, Table: "order", Key: "User", Fence: "limit"}
		must(t, c.Update(t.Context(), db, "driftlock", 1, "v = 1")) // the name of the session's role
		c.Key = "typo"
		wantError(t, c.Update(t.Context(), db, "typo", 2, "v = 1"), "typo")
		wantCount(t, db, quote(`"order" WHERE v = 1`), 1)

		ledger := fence.Ledger{Dialect: db.Dialect, Table: "group"}
		schema, err := ledger.Schema()
		must(t, err)
		exec(t, db, schema)
		must(t, ledger.Do(t.Context(), db.DB, "r", 1, func(*sql.Tx) error { return nil }))

		for _, table := range []string{"lock", "table", "MyLocks"} {
			if r := do(newNode(t, db, sqlnode.WithTable(table)), acquire("k", "a", 1))[0]; r.Status != redlock.Done {
				t.Errorf("table %s: %+v", table, r)
			}
		}
		wantCount(t, db, "MyLocks", 1) // a process that does not quote names finds the same table
	})
}

func TestColumnKeyMustBeUnique(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *databases.Database) {
		c := newAccounts(t, db)
		c.Key = "balance"
		wantError(t, c.Update(t.Context(), db, 100, 41, "balance = 1"), "must be unique")
	})
}

func TestColumnComparesKeysExactlyInMySQL(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"interpolateParams=true", "interpolateParams=false"} {
		db := reopen(t, databases.Fresh(t, &shared, dialect.MySQL), "sql_mode=''&"+mode)
		exec(t, db, "CREATE TABLE t (name VARCHAR(9) PRIMARY KEY, id BIGINT UNIQUE, v INT, fence BIGINT)")
		exec(t, db, "INSERT INTO t VALUES ('0', 1 << 60, 0, 0), ('alice', (1 << 60) + 1, 0, 0)")
		for column, key := range map[string]int64{"name": 0, "id": 1 << 60} {
			c := fence.Column{Dialect: db.Dialect, Table: "t", Key: column, Fence: "fence"}
			must(t, c.Update(t.Context(), db, key, 1, "v = v + 1"))
		}
		wantCount(t, db, "t WHERE name = '0' AND v = 2 OR name = 'alice' AND v = 0", 2)
	}
}

func TestColumnWithTriggers(t *testing.T) {
	t.Parallel()
	db := databases.Fresh(t, &shared, dialect.SQLite)
	c := newAccounts(t, db)
	exec(t, db, "CREATE VIEW shown AS SELECT * FROM account")
	exec(t, db, `CREATE TRIGGER through INSTEAD OF UPDATE ON shown BEGIN
		UPDATE account SET balance = new.balance, fence = new.fence WHERE id = old.id; END`)
	for _, name := range []string{"Shown", "main.shown"} {
		view := c
		view.Table = name
		must(t, view.Update(t.Context(), db, 1, 41, "balance = balance + 10"))
		wantError(t, view.Update(t.Context(), db, 1, 40, "balance = 0"), "stale")
	}
	exec(t, db, "CREATE TRIGGER veto BEFORE UPDATE ON account BEGIN SELECT RAISE(IGNORE); END")
	wantError(t, c.Update(t.Context(), db, 1, 41, "balance = 0"), "trigger")
	wantCount(t, db, "account WHERE balance = 120", 1)
}
