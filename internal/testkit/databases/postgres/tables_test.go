package postgres

import (
	"flag"
	"fmt"
	"testing"

	"driftlock/sim"
	"driftlock/sim/simpg"
)

// cmd/bench sets these, to measure what a run costs.
var (
	tables = flag.Int("tables", 3, "TestUntouchedTables: how many tables with 100 rows the schema has")
	runs   = flag.Int("runs", 2, "TestUntouchedTables: how many runs write to the first")
)

// Each table has three indexes, and refers to the one before it.
func TestUntouchedTables(t *testing.T) {
	needServer(t)
	var scripts []string
	for i := range *tables {
		scripts = append(scripts, fmt.Sprintf(`
			CREATE TABLE t%[1]d (id bigserial PRIMARY KEY, parent bigint REFERENCES t%[2]d, name text UNIQUE, data jsonb);
			CREATE INDEX ON t%[1]d (parent);
			INSERT INTO t%[1]d (name, data) SELECT n, '{}' FROM generate_series(1, 100) n`, i, max(i-1, 0)))
	}
	db := simpg.Host(t, "db", simpg.SQL(scripts...))
	for range *runs {
		seen, _ := run(t, db, plain(1), func(*sim.Process) steps { return steps{"INSERT INTO t0 (name) VALUES ('new') RETURNING id"} })
		if seen != "c1 0s [[101]]" {
			t.Fatal(seen)
		}
	}
}
