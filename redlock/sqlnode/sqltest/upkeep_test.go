package sqltest

import (
	"testing"

	"driftlock/internal/testkit/testservers"
	"driftlock/redlock/dialect"
	"driftlock/redlock/sqlnode/sqltest/databases"
)

func TestTidy(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *databases.Database) {
		n := newNode(t, db)
		do(n, acquire("expired", "a", 0), acquire("fenced", "a", 7))
		exec(t, db, "UPDATE redlock SET expires = 1")
		do(n, acquire("held", "a", 0))
		if deleted, err := n.Tidy(t.Context()); deleted != 1 || err != nil {
			t.Errorf("deleted %d rows: %v", deleted, err)
		}
		wantCount(t, db, "redlock WHERE fence = 7 OR expires > 1", 2)
	})
}

func TestRunID(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *databases.Database) {
		id := func(db *databases.Database) string {
			id, err := newNode(t, db).RunID(t.Context())
			must(t, err)
			return id
		}
		first := id(db)
		if first == "" && db.Dialect == dialect.MySQL {
			t.Skip("this MariaDB has no server_uid")
		}
		var elsewhere testservers.Shared
		t.Cleanup(elsewhere.Stop)
		same := id(databases.Open(t, db.Dialect, db.Driver, db.Source))
		other := id(databases.Fresh(t, &elsewhere, db.Dialect))
		if same != first || other == first {
			t.Errorf("one server is %q and %q, and another is %q", first, same, other)
		}
	})
}
