package sqltest

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit/testservers"
	"driftlock/redlock"
	"driftlock/redlock/dialect"
	"driftlock/redlock/fence"
	"driftlock/redlock/locktest"
	"driftlock/redlock/sqlnode"
	"driftlock/redlock/sqlnode/sqltest/databases"
)

// A setup is a driver with its settings.
type setup struct {
	dialect          dialect.Dialect
	driver, settings string
}

var drivers = []setup{
	{dialect.PostgreSQL, "postgres", ""},
	{dialect.PostgreSQL, "pgx", ""},
	{dialect.PostgreSQL, "pgx", "&default_query_exec_mode=simple_protocol"},
	{dialect.MySQL, "mysql", ""},
}

func eachSetup(t *testing.T, setups []setup, test func(*testing.T, *databases.Database)) {
	t.Parallel()
	for _, s := range setups {
		t.Run(s.driver+s.settings, func(t *testing.T) {
			t.Parallel()
			test(t, databases.Open(t, s.dialect, s.driver, databases.Fresh(t, &shared, s.dialect).Source+s.settings))
		})
	}
}

func TestOtherSettings(t *testing.T) {
	eachSetup(t, []setup{
		{dialect.PostgreSQL, "postgres", ""},
		{dialect.MySQL, "mysql", "&sql_mode=SIMULTANEOUS_ASSIGNMENT"},
		{dialect.MySQL, "mysql", "&sql_mode=ORACLE"},
		{dialect.MySQL, "mysql", "&sql_mode='ANSI,NO_BACKSLASH_ESCAPES'"},
		{dialect.MySQL, "mysql", "&clientFoundRows=true&interpolateParams=false"},
	}, func(t *testing.T, db *databases.Database) {
		n := newNode(t, db)
		for token := uint64(1); token <= 4; token++ {
			owner := fmt.Sprint("holder ", token)
			r := do(n, acquire("k", owner, token), release("k", owner), acquire("k", "late", token))
			if r[0].Status != redlock.Done || r[2].Status != redlock.Gone || r[2].Fence != token {
				t.Fatalf("token %d must be granted once: %+v", token, r)
			}
		}
		locktest.Node(t, func(testing.TB) redlock.Node { return n })
	})
}

func extend(key, owner string) *redlock.Request {
	return &redlock.Request{Op: redlock.OpExtend, Key: key, Owner: owner, TTL: time.Minute}
}

func TestWithoutAutocommit(t *testing.T) {
	eachSetup(t, []setup{
		{dialect.MySQL, "mysql", ""},
		{dialect.MySQL, "mysql", "&sql_mode=''&interpolateParams=false"},
	}, func(t *testing.T, db *databases.Database) {
		db.SetMaxOpenConns(1)
		n, c := newNode(t, db), newAccounts(t, db)
		do(n, acquire("held", "a", 0), acquire("free", "a", 1), release("free", "a"))
		exec(t, db, "SET autocommit = 0") // after the node has used the connection

		const want = "autocommit is off"
		wantError(t, n.Create(t.Context()), want)
		replies := do(n, acquire("new", "b", 0), acquire("free", "b", 2), extend("held", "a"), release("held", "a"))
		for _, r := range replies {
			wantError(t, r.Err, want)
		}
		wantError(t, c.Update(t.Context(), db, 1, 40, "balance = 0"), want)

		// The refused requests have changed nothing, and hold no row locks.
		other := reopen(t, db, "autocommit=1")
		for _, r := range do(newNode(t, other), acquire("new", "c", 0), acquire("free", "c", 2), release("held", "a")) {
			if r.Status != redlock.Done {
				t.Errorf("another client: %+v", r)
			}
		}
		tx, err := db.Begin()
		must(t, err)
		defer tx.Rollback()
		must(t, c.Update(t.Context(), tx, 1, 41, "balance = balance + 1"))
		must(t, tx.Commit())
		wantCount(t, other, "account WHERE balance = 101", 1)
	})
}

func TestErrorsHidePasswords(t *testing.T) {
	t.Parallel()
	addr := shared.Server(t, testservers.Postgres).Addr
	keywords := "host=" + strings.Replace(addr, ":", " port=", 1) + " user=no sslmode=disable "
	for _, driver := range []string{"postgres", "pgx"} {
		for _, source := range []string{
			"postgres://no:sesame@" + addr + "/x?sslmode=disable",
			"postgres://no:sesame%@" + addr + "/x",
			"postgres://no:%sesame@" + addr + "/x",
			"postgres://no:open sesame@" + addr + "/x",
			keywords + "password='open sesame'",
			keywords + "password=open sesame",
		} {
			db, err := sql.Open(driver, source)
			if err != nil {
				continue // this error goes straight to the application
			}
			defer db.Close()
			n, err := sqlnode.New("db", db, dialect.PostgreSQL)
			must(t, err)
			_, tidy := n.Tidy(t.Context())
			_, runID := n.RunID(t.Context())
			column := fence.Column{Dialect: dialect.PostgreSQL, Table: "t", Key: "k", Fence: "f"}
			ledger := fence.Ledger{Dialect: dialect.PostgreSQL, Table: "t"}
			for _, err := range []error{
				tidy, runID, n.Create(t.Context()), do(n, acquire("k", "a", 0))[0].Err,
				column.Update(t.Context(), db, 1, 1, "v = 1"), ledger.Do(t.Context(), db, "r", 1, nil),
			} {
				if err == nil || strings.Contains(err.Error(), "sesame") || strings.Contains(err.Error(), "%se") {
					t.Errorf("%s, %s: %v", driver, source, err)
				}
			}
		}
	}
}

func TestNamesHidePasswords(t *testing.T) {
	for name, want := range map[string]string{
		"db1:5432":                     "db1:5432",
		"postgres://app:a@b/c@db1/x":   "postgres://app:xxxxx@db1/x",
		"app:a@b@tcp(db1:3306)/x":      "app:xxxxx@tcp(db1:3306)/x",
		"password='a b' host=db1":      "password=xxxxx host=db1",
		"postgres://db1/x?password=ab": "postgres://db1/x?password=xxxxx",
	} {
		n, err := sqlnode.New(name, new(sql.DB), dialect.PostgreSQL)
		must(t, err)
		if n.Name() != want {
			t.Errorf("%s is shown as %s", name, n.Name())
		}
	}
}
