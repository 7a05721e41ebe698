package judge

import (
	"cmp"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/scenario"
)

// A random preemption or tick names no place. This file gives it one when it has failed a run.

// withPlacedPreemptions returns the scenario of a failure with each preemption aimed at the place that it has struck. A
// place that only the first run of a process reaches is not reached again, so that failure does not count.
func withPlacedPreemptions(o *outcome.Outcome) (_ scenario.Scenario, ok bool) {
	sc := o.Scenario.Clone()
	for i, a := range sc.Aimed {
		if visits := o.Notes.Struck[i]; a.Kind == fault.Preempt && a.Key == "" && len(visits) > 0 {
			sc.Aimed[i], ok = target.Preemption(&sc, visits[0]), true
		}
	}
	return sc, ok && o.MayRerun()
}

// lastPreempted returns the function of a run's last preemption. The run must have had one.
func lastPreempted(sc *scenario.Scenario, noted *notes.Notes) string {
	var struck []notes.Visit
	for i, a := range sc.Aimed {
		if a.Kind == fault.Preempt {
			struck = append(struck, noted.Struck[i]...)
		}
	}
	return slices.MaxFunc(struck, func(a, b notes.Visit) int { return cmp.Compare(a.At, b.At) }).Function
}
