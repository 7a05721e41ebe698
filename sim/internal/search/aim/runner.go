package aim

import (
	"time"

	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// Package aim chooses scenarios, but doesn't run or judge them. It passes each to a Lab, which package search implements.
// Say that a planner wants to pause c1 before its DEL. It gives that scenario to Try. If the run violates an invariant, the
// Lab keeps the failure, and Status returns Violated from then on, so the planner can stop.

// A Lab runs the code under test. Its methods return nil for a run that the simulator has given up, which has no history.
type Lab interface {
	// Draw returns a scenario of the space that fits what is known about the code.
	Draw(space.Drawer) scenario.Scenario

	// TTLs returns the TTLs that the code has used so far. Unless the space fixes a TTL, Draw fits a scenario to one of
	// them, which the Drawer chooses by its index in this list.
	TTLs() []time.Duration

	// Try runs a scenario, and keeps its failure, unless it already has the same one.
	Try(scenario.Scenario) *outcome.Outcome

	// FaultFree runs the fault-free scenario that draw returns. If the run reveals something that the scenario must fit, such
	// as a new TTL, FaultFree draws and runs it again. Together says that all clients of the scenario start at once.
	FaultFree(draw func() scenario.Scenario, together bool) *outcome.Outcome

	// Survey is like FaultFree, but the outcome also lists the call sites at which a goroutine could be preempted.
	Survey(draw func() scenario.Scenario) *outcome.Outcome

	// Probe runs an experiment that even correct code may fail. Its failure is counted under the given excuse, and is not
	// kept, unless it can't be taken back, as after t.Errorf.
	Probe(scenario.Scenario, rules.Excuse) *outcome.Outcome

	// Prefer says that the last run is the best example of its violation. That run replaces an earlier one with the same
	// failure, and is reported first. When it is shrunk, shows must stay true of its history.
	Prefer(shows func(*history.History) bool)

	// Status says whether the search may go on, has found a failure, or is out of time.
	Status() target.Status

	// HandOverFailures passes the kept failures to the test. If the test wants to find more, Status is then Searching again.
	HandOverFailures()
}

// A runner is a Lab that also looks for new work in its runs, such as a critical section that only a retry enters.
type runner struct {
	Lab
	see func(*outcome.Outcome) // notes that work
}

func (x *runner) hasFailed() bool {
	return x.Status() == target.Violated || x.Status() == target.Failed
}

// try runs a scenario if there is time. It does nothing unless ok, which says that the space allows the scenario.
func (x *runner) try(sc scenario.Scenario, ok bool) *outcome.Outcome {
	if !ok || !x.Status().MayRun() {
		return nil
	}
	r := x.Try(sc)
	x.see(r)
	return r
}

// once is like try, but returns the reason why it has made no run, or OK.
func (x *runner) once(sc scenario.Scenario, ok bool) searchplan.Reason {
	if !ok {
		return searchplan.RuledOut
	}
	if !x.Status().MayRun() {
		return searchplan.OutOfTime
	}
	x.try(sc, true)
	return searchplan.OK
}
