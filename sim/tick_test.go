package sim_test

import (
	"slices"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/scenario"
)

// If the clocks of replicas are less than a tick apart, they run a scheduled job at most once
// for each tick, whatever else happens within the limits of the lock. If the clocks are further
// apart, two of them may run it.
func TestOncePerTickInAnyScenario(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	twice := 0
	for seed := range uint64(500) {
		v, err := sim.Test(sim.Generate(sim.Space(space.Schedules()), seed))
		if err != nil || len(v.Bugs()) > 0 {
			t.Errorf("seed %d: %v %v", seed, v.Err(), err)
		}
		if slices.Contains(v.Broken(), scenario.RanTwice) {
			twice++
		}
	}
	if twice == 0 {
		t.Error("no job ran twice although clocks were four ticks apart")
	}
}
