package simhook

import (
	"testing"
	"testing/synctest"
)

// The tests of the hooks with the simulator are in sim/internal/tests/check.
func TestBubbleIsNoSimulationWithoutTheSimulator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if InSimulation() {
			t.Error("a user's own bubble counts as a simulation, so a lock would believe any reply")
		}
	})
}
