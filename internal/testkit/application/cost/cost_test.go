// Package cost has one correct test with and without simtest.OwnVariables, for "bench variables" to compare.
package cost

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	_ "example.com/application/shop" // for its variables
)

func count(p *sim.Process) {
	for rdb := simredis.Client(p, "A"); p.Sleep(5*time.Second) == nil; {
		rdb.Incr(p.Context(), "count")
	}
}

func TestShared(t *testing.T) { simtest.Check(t, sim.Service(), count) }
func TestOwn(t *testing.T)    { simtest.Check(t, sim.Service(), count, simtest.OwnVariables()) }
