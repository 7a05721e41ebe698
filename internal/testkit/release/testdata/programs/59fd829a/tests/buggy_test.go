package tests

// These tests saved the files in testdata/driftlock, which have the key "checked_with". The properties saved those in
// testdata/failfiles.

import (
	"slices"
	"testing"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

func TestBuggySkew(t *testing.T) { simtest.Check(t, tight, hold(ttl+100*ms, injectedTime)) }

func TestBuggyLockKeys(t *testing.T) {
	simtest.Check(t, sim.Service(), work(true), simtest.LockKeys("lock:*"))
}

func TestBuggyForCorrectness(t *testing.T) {
	simtest.Check(t, sim.Service().Durable(), pay(false), simtest.ForCorrectness())
}

func TestBuggyLockedBy(t *testing.T) {
	simtest.Check(t, sim.Drift(100*clock.PPM).TTL(ttl), nil, sim.LockedBy(onClock(90)))
}

// unluckyOrders are the only orders for which the code has its bug, and those in the fail files.
var unluckyOrders = []string{
	"cccpylnwuloy", "zfhcacefdbre", "splxcitzeilg", "zmifdaezobca", "ovyibbcbaufd", "cfhvsvvkazzc",
}

// drawOrder draws an order after the scenario. If the scenario takes one draw more or less than it did, a fail file
// gives another order, and the property passes.
func drawOrder(t *testing.T, space sim.Space) {
	rapid.Check(t, func(rt *rapid.T) {
		sc := simtest.Draw(rt, space)
		order := rapid.StringMatching(`[a-z]{12}`).Draw(rt, "order")
		trusted := ttl / 2
		if slices.Contains(unluckyOrders, order) {
			trusted = 2 * ttl
		}
		simtest.Run(t, rt, sc, hold(trusted, injectedTime))
	})
}

func TestBuggyDrawOfService(t *testing.T) { drawOrder(t, sim.Service().TTL(ttl).Skew(500*ms)) }

func TestBuggyDrawOfDrift(t *testing.T) {
	drawOrder(t, sim.Drift(200*clock.PPM).TTL(ttl).With("step").Skew(500*ms))
}
