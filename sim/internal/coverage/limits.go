package coverage

import (
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/goruntime/fullmode"
	"driftlock/sim/internal/run/rules"
)

// This file says where the search has met a limit of the simulator, or of time.

var limitAnalyzer = analyzer{
	add:      func(c *Coverage, r run) { addTo(&c.Limits.Spared, &r.Spared) },
	warnings: func(c *Coverage) Warnings { return c.Limits.warnings(&c.Setup) },
}

type limits struct {
	TimeCut   clock.Duration `json:"time_cut,omitzero"`   // the most that -timeout has taken from a shard's time budget
	Stopped   bool           `json:"stopped,omitzero"`    // a failure has ended the search of a shard
	DiffersAt int            `json:"differs_at,omitzero"` // the step at which two runs of one scenario did; one shard looks for it
	Spared    []string       `json:"spared,omitzero"`     // functions in which the search has stopped preempting
}

// NoteEnd notes how the search of a shard has ended: whether a failure has stopped it, and how much of its time budget -timeout
// has taken.
func (c *limits) NoteEnd(isStopped bool, timeCut time.Duration) {
	c.Stopped = c.Stopped || isStopped
	c.TimeCut = max(c.TimeCut, clock.Duration(timeCut))
}

func (c *limits) warnings(test *Setup) (w Warnings) {
	w.AddIf(c.TimeCut > 0, rules.BudgetCut, "-timeout has taken up to %v from the time budget. A budget that does not fit gets "+
		"half of the time that is left.", c.TimeCut)
	w.AddIf(len(test.Unprepared) > 0, rules.SharedVariables, "Programs still share the variables of %s.", prose.Some(test.Unprepared))
	w.AddIf(len(c.Spared) > 0, rules.SparedPreemption, "The search stopped preempting in %s: another goroutine then ran for "+
		"seconds without blocking. If that one spins on an atomic, call runtime.Gosched in its loop.", prose.Some(c.Spared))
	w.AddIf(c.DiffersAt > 0, rules.RunsDiffer, "Two runs of one scenario differed from step %d on, so a failure might not be "+
		"reproducible. %s", c.DiffersAt, WhyRunsDiffer(test.OnMachines, test.OwnVariables))
	return w
}

// WhyRunsDiffer names the usual reasons why two runs of one scenario differ, and what to do about them.
func WhyRunsDiffer(onMachines, hasOwnVariables bool) string {
	if onMachines {
		advice := "Pass the option simtest.OwnVariables(). In it, name"
		if hasOwnVariables {
			advice = "Dependencies still share their variables. In the option, name"
		}
		return "The code depends on something else than the run: on what an earlier run has left in a package " +
			"variable, a map with pointer keys, a file, or a goroutine outside the run. " +
			advice + " each dependency that keeps state, such as a generator of time-ordered IDs: " +
			`simtest.OwnVariables("github.com/google/uuid"). Keep the test's own state in p.Shared.`
	}
	return "The code depends on something else than the run: on math/rand, the order of a map, " +
		"a select with several cases that are ready, or on what an earlier run has left in a variable outside it. " +
		"In a test that calls t.Parallel, crypto/rand differs too. " +
		"Add " + fullmode.Import + " to a test file, or use p.Rand; and keep state in p.Shared."
}
