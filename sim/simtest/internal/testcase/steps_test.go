package testcase

import (
	"testing"

	"driftlock/sim"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/world"
)

// If a check after Run fails under rapid.Check, the file has the scenario as it was drawn, with the text of its space.
func TestFileThatNamesNoCheckStandsForAnOwnCheck(t *testing.T) {
	failed := &outcome.Outcome{Failure: outcome.Failure{Kind: outcome.Fatal, Panic: &world.Panic{Value: "money is lost", Process: outcome.PropertyProcess}}}
	saved := sim.Scenario{About: sim.Service().About()}
	if !isFailureOf(saved)(failed) {
		t.Error("the property's own check doesn't count near a file that names no check")
	}
	saved.FailedCheck = "never oversold"
	if isFailureOf(saved)(failed) {
		t.Error("the property's own check counts near a file that names another check")
	}
}
