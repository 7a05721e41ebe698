package advise

import (
	"context"
	"iter"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// An Alike is what a search for a failure like another has come to.
type Alike struct {
	Found    *outcome.Outcome // nil: there is none
	Tried    int
	KeepsTTL bool // the code has used the TTL of the first scenario in one with another, so no run can show anything about that
}

// FirstAlike looks for the first scenario whose run a report may show in place of o. It gives up when ctx ends, when the
// runs only repeat earlier ones, or after a number of events that take about half a second. That limit is not a time, so
// that a seed always gives the same report.
func (d Diagnoser) FirstAlike(
	ctx context.Context, o *outcome.Outcome, scope judge.Scope, scenarios iter.Seq[scenario.Scenario],
) (result Alike) {
	eventsLeft := 500_000
	if d.judge.HasWorkload() { // its events take ten times as long
		eventsLeft /= 10
	}
	d.keeps = nil // that is about the faults of o

	// Code that draws nothing makes the same few runs with every seed.
	const mostRepeats = 20
	seen, repeats := map[history.Hash]bool{}, 0
	for sc := range scenarios {
		if eventsLeft <= 0 || repeats == mostRepeats || ctx.Err() != nil {
			break
		}
		const ofEmptyRun = 100
		eventsLeft -= ofEmptyRun
		if sc.Check() != nil {
			continue
		}
		other := d.judge.Rule(sc, scope, d.how).Final
		if !other.IsDropped { // as by a Filter of the property
			result.Tried++
		}
		if other.History == nil { // the run did not end
			break
		}
		mayKeepTTL := scope == judge.OwnFaults && d.judge.HasWorkload() // a search fits its scenarios to the code instead
		if mayKeepTTL && other.UsesTTL(o.Scenario) && !other.UsesTTL(sc) {
			return Alike{KeepsTTL: true}
		}
		if d.shrinksTo(o, other) && !other.HasMismatchedTTL() {
			result.Found = other
			break
		}
		eventsLeft -= max(0, other.History.Len()-ofEmptyRun)
		repeats++
		if !seen[other.History.Hash()] {
			seen[other.History.Hash()], repeats = true, 0
		}
	}
	return result
}

// withoutFaults returns a run without faults in which the code fails in the same way, or nil. With such a run the
// reader need not wonder whether the faults are to blame.
func (d Diagnoser) withoutFaults(ctx context.Context, o *outcome.Outcome) *outcome.Outcome {
	faultFree := d.FirstAlike(ctx, o, judge.Aimed, func(yield func(scenario.Scenario) bool) {
		for seed := uint64(0); yield(d.search.FaultFreeScenario(seed, int64(2+seed%2))); seed++ {
		}
	}).Found
	if faultFree == nil {
		return nil
	}
	sc := faultFree.Scenario
	sc.ClockBound = o.Scenario.ClockBound.Including(&o.Scenario)
	return faultFree.With(sc)
}
