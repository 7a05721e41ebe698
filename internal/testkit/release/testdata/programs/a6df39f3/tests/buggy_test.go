package tests

// These tests saved the files in testdata/driftlock. The property saved those in testdata/failfiles.

import (
	"slices"
	"testing"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

func TestBuggyDeadlineInUTC(t *testing.T) { simtest.Check(t, service, timed(true)) }

func TestBuggySharedLease(t *testing.T) {
	simtest.Check(t, skewed.Nodes(0, 0), stamped(100*ms), simtest.Control(false))
}

// unluckyOrders are the only orders for which the code has its bug, and those in the fail files.
var unluckyOrders = []string{"hddegxiahdfy", "ldlgpexdumng", "cfhvsvvkazzc"}

// The order is drawn after the scenario. If the scenario takes one draw more or less than it did, a fail file gives
// another order, and the property passes.
func TestBuggyDrawOfService(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sc := simtest.Draw(rt, sim.Service())
		order := rapid.StringMatching(`[a-z]{12}`).Draw(rt, "order")
		simtest.Run(t, rt, sc, func(p *sim.Process) {
			if slices.Contains(unluckyOrders, order) {
				p.Fatalf("the order %s is lost", order)
			}
		})
	})
}
