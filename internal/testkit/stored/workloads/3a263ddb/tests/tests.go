package tests

import (
	"testing"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyDraws", F: TestBuggyDraws},
	{Name: "TestBuggyHolds", F: TestBuggyHolds},
	{Name: "TestBuggyOnMachinesLock", F: TestBuggyOnMachinesLock},
}

func TestBuggyOnMachinesLock(t *testing.T) { simlock.Test(t, lock(true)) }

var drifting = simtest.Scenarios(sim.Drift(10_000*clock.PPM).Nodes(1, 1).TTL(ttl))

// The failure needs a value that is drawn before the scenario, and one that is drawn after it.
func TestBuggyDraws(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		batches := rapid.SliceOf(rapid.IntRange(0, 1000)).Draw(rt, "batches")
		sc := drifting.Draw(rt, "scenario")
		retries := rapid.IntRange(0, 1000).Draw(rt, "retries")
		simtest.Run(t, rt, sc, func(p *sim.Process) {
			if len(batches) > 1 && batches[1] > 40 && retries > 122 {
				p.Fatalf("the batches %v are sent %d times", batches, retries)
			}
		})
	})
}

func TestBuggyHolds(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, drifting.Draw(rt, "scenario"), func(p *sim.Process) { hold(p, "lease", ttl*99/100) })
	})
}
