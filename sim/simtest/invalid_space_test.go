package simtest_test

import (
	"testing"

	"driftlock/clock"
	"driftlock/internal/testkit/child"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

func TestInvalidSpaceFailsAPropertyWithoutAPanic(t *testing.T) {
	t.Chdir(t.TempDir())
	child.Prints(t, func() {
		simtest.Property(t, func(rt *rapid.T) {
			simtest.Run(t, rt, simtest.Scenarios(sim.Drift(clock.Percent).Factor(1)).Draw(rt, "scenario"), nil)
		})
	}, "--- FAIL", "must be from 0 to below 1", "!panic|Traceback|rapid.seed")
}
