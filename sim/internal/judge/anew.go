package judge

import (
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// Anew calls a property again for a rerun, so that each run but the first gets a workload with fresh variables. It returns
// the failure of one of the property's own checks, or nil, and whether the property has dropped the rerun.
type Anew func(Rerun) (ownCheck *world.Panic, isDropped bool)

// A Rerun is what a judge asks of a property.
type Rerun struct {
	Scenario scenario.Scenario

	// Unfiltered asks for the run even if the property rejects the scenario. It is for the runs that confirm or explain a
	// failure. A dropped run would count as a pass there, and so excuse the failure, or blame a fault that it doesn't need.
	Unfiltered bool

	// Run runs the scenario with the code of the new call.
	Run func(world.Workload, []world.Option) Ran
}

// Ran is how a rerun has ended. It is not judged yet.
type Ran struct {
	Verdict  invariants.Verdict
	Returned bool // the code has not called runtime.Goexit
	Panic    *world.Panic
	Err      error
}

// simulateAnew is simulate with the code of a new call of the property. The simulator and the progress meter exist only during
// the run itself, because the property may look for leaked goroutines.
func (t trial) simulateAnew(sc scenario.Scenario) (o *outcome.Outcome, end ending) {
	t.Close()
	resume := t.Progress.Pause()
	defer func() { resume() }()
	run := func(w world.Workload, opts []world.Option) Ran {
		resume()
		defer func() { resume = t.Progress.Pause() }()
		t.load(w, opts)
		defer t.Close()
		o, end = t.simulateLoaded(sc)
		return Ran{Verdict: o.Verdict, Returned: end.returned, Panic: end.panicked, Err: end.err}
	}
	ownCheck, isDropped := t.anew(Rerun{Scenario: sc, Unfiltered: t.Unfiltered, Run: run})
	if isDropped {
		t.dropped++
		return &outcome.Outcome{Scenario: sc, History: &history.History{Scenario: sc}, IsDropped: true}, ending{}
	}
	end.ownCheck = ownCheck
	return o, end
}
