package mysql

import (
	"flag"
	"fmt"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/sim/simmysql"
)

// cmd/bench sets these, to measure what a run costs. The test does the same work as its namesake in ../postgres.
var (
	tables = flag.Int("tables", 3, "TestUntouchedTables: how many tables with 100 rows the schema has")
	runs   = flag.Int("runs", 2, "TestUntouchedTables: how many runs write to the first")
)

// Each table has three indexes, and refers to the one before it.
func TestUntouchedTables(t *testing.T) {
	testkit.Long(t)
	needServer(t)
	var scripts []string
	for i := range *tables {
		scripts = append(scripts, fmt.Sprintf(`
			CREATE TABLE t%[1]d (id BIGINT AUTO_INCREMENT PRIMARY KEY, parent BIGINT, name VARCHAR(20) UNIQUE, data JSON,
				FOREIGN KEY (parent) REFERENCES t%[2]d (id));
			INSERT INTO t%[1]d (id, name, data)
				WITH RECURSIVE s (n) AS (SELECT 1 UNION SELECT n + 1 FROM s WHERE n < 100) SELECT n, n, '{}' FROM s`, i, max(i-1, 0)))
	}
	db := simmysql.Host(t, "db", simmysql.SQL(scripts...))
	for range *runs {
		if seen := alone(t, db, "INSERT INTO t0 (name) VALUES ('new'); SELECT LAST_INSERT_ID()"); seen != "[[101]]" {
			t.Fatal(seen)
		}
	}
}
