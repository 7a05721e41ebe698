package simpg_test

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"
)

// inTest stands for a test function. The example is only compiled, because this module has no driver.
var inTest func(test func(t *testing.T))

// Each client tries to buy the last ticket. The test's package needs two more imports:
//
//	_ "driftlock/sim/simtest/full"
//	_ "github.com/jackc/pgx/v5/stdlib"
func ExampleHost() {
	const schema = "CREATE TABLE stock (tickets int); INSERT INTO stock VALUES (1)"
	buy := func(p *sim.Process) {
		p.Cleanup(func() {
			if rows := simpg.Query(p, "db", "SELECT tickets FROM stock WHERE tickets < 0"); len(rows) > 0 {
				p.Fatalf("oversold: %v", rows)
			}
		})
		db, err := sql.Open("pgx", "postgres://shop@db:5432/shop")
		if err != nil {
			p.Fatalf("%v", err)
			return
		}
		defer db.Close()
		ctx, cancel := context.WithTimeout(p.Context(), 10*time.Second)
		defer cancel()
		db.ExecContext(ctx, "UPDATE stock SET tickets = tickets - 1 WHERE tickets > 0") // a fault may make it fail
	}
	inTest(func(t *testing.T) {
		if err := simpg.Available(); err != nil {
			t.Skip(err)
		}
		withoutRedis := sim.Service().Nodes(0, 0)
		simtest.Check(t, withoutRedis, buy, simpg.Host(t, "db", simpg.SQL(schema)))
	})
}
