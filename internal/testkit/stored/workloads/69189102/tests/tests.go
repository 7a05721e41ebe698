package tests

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyParcels", F: TestBuggyParcels},
	{Name: "TestBuggySlowJob", F: TestBuggySlowJob},
}

const ttl = 10 * time.Second

// The failure needs a value that is drawn before the scenario, and one that is drawn after it.
func TestBuggyParcels(t *testing.T) {
	simtest.Property(t, func(rt *rapid.T) {
		trucks := rapid.IntRange(1, 9).Draw(rt, "trucks")
		sc := simtest.Scenarios(sim.Service().TTL(ttl)).Draw(rt, "scenario")
		parcels := rapid.IntRange(1, 500).Draw(rt, "parcels")
		simtest.Run(t, rt, sc, func(p *sim.Process) {
			p.Assert("fits", trucks < 3 || parcels != 137, "%d parcels do not fit into %d trucks", parcels, trucks)
		})
	})
}

// The failure needs a fault of the scenario, and a value that is drawn after it.
func TestBuggySlowJob(t *testing.T) {
	simtest.Property(t, func(rt *rapid.T) {
		sc := simtest.Scenarios(sim.Drift(200*clock.PPM).TTL(ttl).ForWorkload()).Draw(rt, "scenario")
		seconds := rapid.IntRange(1, 9).Draw(rt, "seconds")
		simtest.Run(t, rt, sc, func(p *sim.Process) {
			lock := p.Lock()
			ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 3*ttl)
			defer cancel()
			token, err := lock.Acquire(ctx, "export", ttl)
			if err != nil {
				return
			}
			defer lock.Release(p.Context(), "export", token)
			p.Sleep(time.Duration(seconds) * time.Second)
			p.Assert("done in time", token.Valid() || seconds < 9, "a job of %d s has outlasted its lock", seconds)
		})
	})
}
