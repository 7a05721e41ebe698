package advise

import (
	"cmp"
	"context"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/shrink"
	"driftlock/sim/scenario"
)

// Shrink shrinks and explains a failure of the search until ctx ends. It prefers a fault-free scenario of the space, if one
// fails in the same way.
func (d Diagnoser) Shrink(ctx context.Context, o *outcome.Outcome) (scenario.Scenario, *findcause.Explanation) {
	d = d.pursuing(o)
	share, cancel := shareOfShrinking(ctx)
	defer cancel()
	if d.judge.HasWorkload() && o.Kind != outcome.Found { // a fault-free scenario names no finding
		if faultFree := d.withoutFaults(share, o); faultFree != nil {
			o, d.keeps, d.short = faultFree, nil, faultFree.Short
		}
	}
	if d.short != nil {
		o = d.shrinkNeverRecovers(share, o)
	} else {
		o = d.shrunk(share, d.judge.Space(), o)
	}
	return o.Scenario, d.explain(budgetAfter(ctx, share), o, d.judge.Space())
}

// ShrinkWithin shrinks and explains a failure until ctx ends, and stays inside the space.
func (d Diagnoser) ShrinkWithin(ctx context.Context, sp space.Space, o *outcome.Outcome) (scenario.Scenario, *findcause.Explanation) {
	share, cancel := shareOfShrinking(ctx)
	defer cancel()
	o = d.shrunk(share, sp, o)
	return o.Scenario, d.explain(budgetAfter(ctx, share), o, sp)
}

// shrunk returns the run of the smallest scenario that it can find. If a stopped clock and a step both give the failure,
// it takes the step, which is what happens in production.
func (d Diagnoser) shrunk(ctx context.Context, sp space.Space, o *outcome.Outcome) *outcome.Outcome {
	const rounds = 4 // simpler inputs may need fewer faults, and the other way round
	o = d.withSimplerInputs(ctx, o)
	for range rounds {
		o = d.withFewerFaults(ctx, sp, o)
		before := new(o.PinnedInputs()).Lines()
		o = d.withSimplerInputs(ctx, o)
		if slices.Equal(before, o.Scenario.Inputs.Lines()) {
			break
		}
	}
	namer := faultNamer{failure: o, space: sp, judge: d.judge, try: d.try, shrinksTo: d.shrinksTo}
	if named := namer.named(ctx); named != nil {
		return d.shrunk(ctx, sp, named)
	}
	if d.judge.HasWorkload() {
		o = cmp.Or(failoverShrinker{failure: o, space: sp, try: d.try, shrinksTo: d.shrinksTo}.smaller(ctx), o)
	}
	o = d.withNamedCalls(ctx, o)
	o = d.withPlacedTicks(ctx, o)
	if !d.judge.HasWorkload() {
		return o
	}
	for _, sc := range stepsForFreezes(o.Scenario) {
		if ctx.Err() != nil {
			break
		}
		isInSpace := sc.Check() == nil && space.Contains(sp, sc, o.Scenario) && sp.Settings().Allows(fault.Step)
		if !isInSpace {
			continue
		}
		if stepped := d.inspect(sc); d.isSame(o, stepped) && !stepped.HasMismatchedTTL() {
			return d.shrunk(ctx, sp, stepped)
		}
	}
	return o
}

// withFewerFaults returns the run of a smaller scenario with the same inputs.
func (d Diagnoser) withFewerFaults(ctx context.Context, sp space.Space, o *outcome.Outcome) *outcome.Outcome {
	if again := d.inspect(shrink.Smallest(ctx, d.try, sp, o, d.shrinksTo)); d.isSame(o, again) {
		return again
	}
	return o
}

// stepsForFreezes returns scenarios in which a clock steps back by as much as it has stopped for: at the start of that
// time, in the middle, or at its end.
func stepsForFreezes(sc scenario.Scenario) (variants []scenario.Scenario) {
	for i, f := range sc.Faults {
		for halves := range clock.Duration(3) {
			if f.Kind == fault.Freeze {
				stepped := sc.Clone()
				stepped.Faults[i] = scenario.Fault{Kind: fault.Step, On: f.On, At: f.At + f.For*halves/2, By: -f.For}
				variants = append(variants, stepped)
			}
		}
	}
	return variants
}

// shrinkNeverRecovers shrinks a failure that has outlasted the longest recovery period. A long run is slow to shrink, so it
// takes the short one, unless that ends in a scenario which only recovers slowly.
func (d Diagnoser) shrinkNeverRecovers(ctx context.Context, o *outcome.Outcome) *outcome.Outcome {
	small := d.shrunk(ctx, d.judge.Space(), d.short)
	long := judge.WithRecovery(small.Scenario, o.Scenario.Service.Recovery)
	long.Service.Probes = o.Scenario.Service.Probes
	if confirmed := d.inspect(long); d.isSame(o, confirmed) {
		return confirmed
	}
	return d.shrunk(ctx, d.judge.Space(), o)
}

// withPlacedTicks returns a run with the same failure, in which a clock ticks only in one function if that is enough.
func (d Diagnoser) withPlacedTicks(ctx context.Context, o *outcome.Outcome) *outcome.Outcome {
	for i, a := range o.Scenario.Aimed {
		if a.Kind != fault.Tick || a.Key != "" {
			continue
		}
		visits := slices.Clone(o.Notes.Injected[i])
		slices.SortStableFunc(visits, func(a, b notes.Visit) int { return int(a.Owner) - int(b.Owner) })
		for n := 0; n < len(visits) && ctx.Err() == nil; n++ {
			sc := o.Scenario.Clone()
			sc.Aimed[i].Call, sc.Aimed[i].Key = fault.AtClock, visits[n].Function
			if placed := d.inspect(sc); d.isSame(o, placed) {
				o = placed
				break
			}
		}
	}
	return o
}

// withNamedCalls returns a run with the same failure, in which no fault waits for just any request.
func (d Diagnoser) withNamedCalls(ctx context.Context, o *outcome.Outcome) *outcome.Outcome {
	sc := o.Located()
	for i := range sc.Aimed {
		sc.Aimed[i].Site = ""
	}
	if slices.Equal(sc.Aimed, o.Scenario.Aimed) || ctx.Err() != nil {
		return o
	}
	if named := d.inspect(sc); d.isSame(o, named) {
		return named
	}
	return o
}

// withFunctions returns a run whose scenario says which function has made each affected call, for the search near it.
func withFunctions(o *outcome.Outcome) *outcome.Outcome {
	sc := o.Scenario.Clone()
	for _, s := range o.History.Injections {
		sc.Aimed[s.Index].In = s.In
	}
	return o.With(sc)
}
