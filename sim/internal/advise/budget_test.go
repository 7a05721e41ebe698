package advise

import (
	"testing"

	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

func TestUnshrunkRunIsSmallOnlyWithOneFault(t *testing.T) {
	unfinished := &budget{timedOut: [phaseCount]bool{shrinking: true}}
	run := &outcome.Outcome{Scenario: scenario.Scenario{Aimed: make([]scenario.Aimed, 1)}}
	if !unfinished.isSmall(run) {
		t.Error("a run with one aimed fault is not small")
	}
	run.Scenario.Network.Reply.LossPPM = 1000
	if unfinished.isSmall(run) {
		t.Error("a run that also loses replies is small")
	}
	if !new(budget).isSmall(run) {
		t.Error("a run that was shrunk to the end is not small")
	}
}
