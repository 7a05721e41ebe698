package aim

import (
	"time"

	"driftlock/sim/internal/check/searchplan"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/space"
	"driftlock/sim/scenario"
)

// This file is how the planners run a scenario. The Lab judges each run. A run may also show new work, such as a critical
// section that only a retry enters, so the runner passes it on to the index of work.

// A Lab runs the code. It returns nil for a run that has no history.
type Lab interface {
	// Draw returns a scenario of the space that fits what is known about the code.
	Draw(space.Drawer) scenario.Scenario

	// TTLs returns those that scenarios are drawn for, unless the space has one. Draw numbers them in this order.
	TTLs() []time.Duration

	// Calm is Try for a scenario that is drawn again whenever its run shows more about the code.
	// Together says that its clients all start at once.
	Calm(draw func() scenario.Scenario, together bool) *outcome.Outcome

	// Try runs a scenario. The Lab keeps each distinct failure.
	Try(scenario.Scenario) *outcome.Outcome

	// Survey is Calm, with the visits of the code in its notes.
	Survey(draw func() scenario.Scenario) *outcome.Outcome

	// Probe runs a scenario that correct code need not withstand. A rule excuses its failure, unless that can't be taken
	// back, as after t.Errorf.
	Probe(scenario.Scenario, rules.Excuse) *outcome.Outcome

	// Prefer lets the violation of the last Try come first, and replace one that is like it. Shrinking keeps what it shows.
	Prefer(shows func(*history.History) bool)

	Status() target.Status

	// HandOverFailures is called between entries. If the Lab's caller wants more failures, Status is then Searching again.
	HandOverFailures()
}

// A runner is the Lab of a search, with the index of work as its observer.
type runner struct {
	Lab
	see func(*outcome.Outcome)
}

func (x *runner) hasFailed() bool {
	return x.Status() == target.Violated || x.Status() == target.Failed
}

// try runs a scenario, if there is one and there is time, and notes the work that the run shows.
func (x *runner) try(sc scenario.Scenario, ok bool) *outcome.Outcome {
	if !ok || !x.Status().MayRun() {
		return nil
	}
	r := x.Try(sc)
	x.see(r)
	return r
}

// once is a job that makes one run.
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
