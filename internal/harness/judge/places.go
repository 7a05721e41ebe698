package judge

import (
	"cmp"
	"context"
	"slices"

	"driftlock/internal/harness/aim"
	"driftlock/internal/simdata/fault"
	"driftlock/internal/simdata/notes"
	"driftlock/sim/scenario"
)

// A random preemption or tick names no place. This file gives it one when it has failed a run.

// withPlacedPreemptions returns the scenario of a failure with each preemption aimed at the place that it has struck. A
// place that only the first run of a process reaches is not reached again, so that failure does not count.
func withPlacedPreemptions(o *Outcome) (_ scenario.Scenario, ok bool) {
	sc := o.Scenario.Clone()
	for i, a := range sc.Aimed {
		if visits := o.notes.Struck[i]; a.Kind == fault.Preempt && a.Key == "" && len(visits) > 0 {
			sc.Aimed[i], ok = aim.Preemption(&sc, visits[0]), true
		}
	}
	return sc, ok && o.Shrinkable() && o.Failure != Exited
}

// withPlacedTicks returns a run with the same failure, in which a clock ticks only in one function if that is enough.
func (j *Judge) withPlacedTicks(ctx context.Context, o *Outcome) *Outcome {
	for i, a := range o.Scenario.Aimed {
		if a.Kind != fault.Tick || a.Key != "" {
			continue
		}
		visits := slices.Clone(o.notes.Struck[i])
		slices.SortStableFunc(visits, func(a, b notes.Visit) int { return int(a.Owner) - int(b.Owner) })
		for n := 0; n < len(visits) && ctx.Err() == nil; n++ {
			sc := o.Scenario.Clone()
			sc.Aimed[i].Call, sc.Aimed[i].Key = fault.AtClock, visits[n].Function
			if placed := j.Inspect(sc); o.Like(placed) {
				o = placed.inPlaceOf(o)
				break
			}
		}
	}
	return o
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
