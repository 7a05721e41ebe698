package yours

import (
	"os"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// TestDrawnInput fails from 7 orders on, by a call of rapid's Fatalf.
func TestDrawnInput(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sc := simtest.Scenarios(sim.Tame().TTL(10*time.Second)).Draw(rt, "scenario")
		orders := rapid.IntRange(1, 100).Draw(rt, "orders")
		simtest.Run(t, rt, sc, func(p *sim.Process) {
			if orders >= 7 {
				rt.Fatalf("no room for %d orders", orders)
			}
		})
	})
}

// TestDrawnClock fails if the clock is more than 1 % slow.
func TestDrawnClock(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sc := scenario.Plain(1, 1)
		sc.Clients[0].Clock.Rate = simtest.Rates(50_000*clock.PPM).Draw(rt, "client clock")
		sc.Network = simtest.Networks(time.Millisecond, 0).Draw(rt, "network")
		sc.Faults = simtest.Faults(sc, "pause").Draw(rt, "faults")
		simtest.Run(t, rt, sc, func(p *sim.Process) {
			if token, err := p.Lock().Acquire(p.Context(), "k", 10*time.Second); err == nil {
				p.Sleep(token.Remaining())
			}
		})
	})
}

func TestOwnAssertion(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sc := scenario.Plain(rapid.IntRange(1, 3).Draw(rt, "clients"), 1)
		if v := simtest.Run(t, rt, sc, nil); len(v.Leases) > 3 {
			rt.Fatal("too many grants")
		}
	})
}

func TestDrawnUnjudged(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, scenario.Plain(2, 1), func(p *sim.Process) { p.Resource("db").Write(p.Context()) })
	})
}

func TestDrawnCrash(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sc := scenario.Plain(rapid.IntRange(1, 3).Draw(rt, "clients"), 1)
		simtest.Run(t, rt, sc, func(p *sim.Process) {
			if p.Name() == "c3" {
				os.Exit(3)
			}
		})
	})
}
