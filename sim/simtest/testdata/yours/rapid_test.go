package yours

import (
	"math/rand"
	"os"
	"strconv"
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

// TestWide has no code, so replay can run its failure.
func TestWide(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, simtest.Scenarios(sim.DriftWide()).Draw(rt, "scenario"), nil)
	})
}

// TestOwnTTL sets the TTL that the space has drawn, which the report must keep.
func TestOwnTTL(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sc := simtest.Scenarios(sim.Drift(30_000*clock.PPM)).Draw(rt, "scenario")
		sc.Lock.TTL, sc.Lock.Buffer, sc.Until = clock.Duration(7*time.Second), 0, clock.Duration(time.Minute)
		simtest.Run(t, rt, sc, nil)
	})
}

func TestSteps(t *testing.T) {
	space := sim.Drift(300 * clock.PPM).Step(200 * time.Millisecond).TTL(15 * time.Second).Buffer(2 * time.Millisecond)
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), nil)
	})
}

// TestExactClient has a clock that rapid shrinks to the value which the test sets.
func TestExactClient(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sc := simtest.Scenarios(sim.Drift(20_000*clock.PPM).Clients(1, 1)).Draw(rt, "scenario")
		sc.Clients[0].Clock = scenario.Clock{}
		simtest.Run(t, rt, sc, nil)
	})
}

// TestTTLInClosure keeps the TTL of rapid's scenario, whichever is run.
func TestTTLInClosure(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sc := simtest.Scenarios(sim.DriftWide()).Filter(func(sc sim.Scenario) bool { return sc.Lock.TTL == 1e9 }).Draw(rt, "scenario")
		simtest.Run(t, rt, sc, func(p *sim.Process) {
			if token, err := p.Lock().TryAcquire(p.Context(), "k", time.Duration(sc.Lock.TTL)); err == nil {
				p.Sleep(token.Remaining())
			}
		})
	})
}

func TestGenerated(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, sim.Generate(sim.DriftWide(), rapid.Uint64().Draw(rt, "seed")), nil)
	})
}

// TestFixedBound has the drift factor and the bound in ppm that its environment says.
func TestFixedBound(t *testing.T) {
	ppm, _ := strconv.Atoi(os.Getenv("BOUND"))
	space := sim.Drift(clock.Drift(ppm) * clock.PPM)
	if factor := os.Getenv("FACTOR"); factor != "" {
		space = space.Factor(factor).Buffer(2 * time.Millisecond)
	}
	rapid.Check(t, func(rt *rapid.T) { simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), nil) })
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

// TestBatch fails for few of the values that it draws beside the scenario. With FIXED, it passes.
func TestBatch(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		batch := rapid.IntRange(1, 1000).Draw(rt, "batch")
		if os.Getenv("MORE") != "" {
			rapid.SliceOfN(rapid.Int(), 9, 9).Draw(rt, "more")
		}
		simtest.Run(t, rt, scenario.Plain(1, 1), func(p *sim.Process) {
			p.Lock().TryAcquire(p.Context(), "k", time.Second)
			if batch >= 300 && batch < 310 && os.Getenv("FIXED") == "" {
				p.Fatalf("batch %d is too large", batch)
			}
		})
	})
}

func fuzzDrift(f *testing.F, factor string, inputs int) {
	random := rand.New(rand.NewSource(1))
	for range inputs {
		input := make([]byte, 8192)
		random.Read(input)
		f.Add(input)
	}
	space := sim.Drift(10_000 * clock.PPM).TTL(10 * time.Second).Factor(factor).Buffer(2 * time.Millisecond)
	f.Fuzz(func(t *testing.T, input []byte) {
		rapid.MakeFuzz(func(rt *rapid.T) { simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), nil) })(t, input)
	})
}

func FuzzSafe(f *testing.F) { fuzzDrift(f, "0.02", 100) }

func FuzzUnsafe(f *testing.F) { fuzzDrift(f, "0.01", 20) }

// TestOldFailFile fails with faulty.fail, which an earlier release has written.
func TestOldFailFile(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sc := simtest.Scenarios(sim.Faulty()).Draw(rt, "scenario")
		rt.Logf("seed: %d", sc.Seed)
		simtest.Run(t, rt, sc, nil)
	})
}
