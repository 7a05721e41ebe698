package judge

import (
	"cmp"
	"context"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/simdata/fault"
	"driftlock/internal/simdata/settings"
	"driftlock/sim/explain"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/search"
	"driftlock/sim/space"
)

// A Diagnosis is a failure, as small as it could be made.
type Diagnosis struct {
	*Outcome
	Why *explain.Explanation // nil: the failure allows no experiments

	// Unrepeatable says why the failure could not be shrunk, and would be of no use in a file. It is "" if it recurs.
	Unrepeatable string

	// IsCut is true if a rerun was interrupted. The failure is then as it was found.
	IsCut bool
}

// A Shrinker returns a smaller scenario that fails in the same way, and why it does if that is known.
type Shrinker func(*Outcome) (scenario.Scenario, *explain.Explanation)

// Diagnose checks that a failure recurs, and shrinks it.
func (j *Judge) Diagnose(o *Outcome, shrink Shrinker) Diagnosis {
	if o.History != nil {
		o.pinInputs()
	}
	if !o.Shrinkable() {
		return Diagnosis{Outcome: o}
	}
	defer j.insist()()
	defer j.experiment()()
	o.isDistinct = j.Distinguishes
	if o.short != nil {
		o.short.isDistinct = j.Distinguishes
	}
	countInFull := j.expectSpin(o)
	defer countInFull()
	again := j.Try(o.Scenario)
	step := difference(o, again)
	if o.Like(again) {
		o = again.inPlaceOf(o) // it has the lines of all calls
	}
	if step > 0 && !j.recurs(o) {
		return j.unshrunk(o, step)
	}
	small, why := shrink(o)
	countInFull()
	shrunk := j.Inspect(small)
	if !o.Like(shrunk) && o.Failure == Spins { // with other inputs, the loop is long but ends
		shrunk, why = j.Inspect(o.Scenario), nil
	}
	if !o.Like(shrunk) {
		return j.unshrunk(o, step)
	}
	shrunk.pinInputs()
	shrunk.noteFunctions()
	if shrunk.notes.Inputs != nil && shrunk.Violation != nil { // the last edit may have been one of the inputs
		shrunk.Scenario.Expect = shrunk.ForFile().Expect
	}
	shrunk.Scenario.About = shrunk.About(why)
	return Diagnosis{Outcome: shrunk, Why: why}
}

// WhyNotReplayed runs a failure from the text of its file, and returns why that does not show it, or "". It leaves out the
// failures that another run can't show, or would write to the test's log.
func (j *Judge) WhyNotReplayed(o *Outcome, text []byte) string {
	sc, err := scenario.Parse("it does not open", text)
	if err != nil {
		return err.Error()
	}
	if !o.Shrinkable() || o.Failure == Exited {
		return ""
	}
	defer j.insist()()
	defer j.experiment()()
	defer j.expectSpin(o)()
	again := j.Try(sc)
	return clauseIf(!o.Like(again) && again.Failure != Interrupted, "a run from it did not fail in this way")
}

// unshrunk is the diagnosis of a failure that a rerun has not shown. Step is the first at which the runs differ, or 0.
func (j *Judge) unshrunk(o *Outcome, step int) Diagnosis {
	if j.isInterrupted() {
		o.Scenario = o.ForFile()
		return Diagnosis{Outcome: o, IsCut: true}
	}
	return Diagnosis{Outcome: o, Unrepeatable: notRepeatable(step)}
}

// recurs reports whether a failure comes at the same instant in several more runs. Then they differ only in what does
// not matter, such as the text of an ID with the real time in it.
func (j *Judge) recurs(o *Outcome) bool {
	for range 3 {
		if again := j.Try(o.Scenario); !o.Like(again) || again.at() != o.at() {
			return false
		}
	}
	return true
}

// difference returns the first step at which two runs differ; 0: none.
func difference(a, b *Outcome) (step int) {
	if a.History == nil || b.History == nil {
		return 1
	}
	return history.FirstDifference(a.History, b.History)
}

// Shrink shrinks and explains a failure of the search until ctx ends. It prefers a calm scenario of the space, if one
// fails in the same way.
func (s *Search) Shrink(ctx context.Context, o *Outcome) (scenario.Scenario, *explain.Explanation) {
	return s.shrinkAndExplain(ctx, *s.space, func(ctx context.Context) *Outcome {
		if s.code {
			o = s.calmer(ctx, o)
		}
		if o.short != nil {
			return s.shrinkNeverRecovers(ctx, o)
		}
		return s.shrunk(ctx, *s.space, o)
	})
}

// shrinkAndExplain shares the time that ctx has. A third of it is kept for the causes.
func (j *Judge) shrinkAndExplain(
	ctx context.Context, sp space.Space, shrink func(context.Context) *Outcome,
) (scenario.Scenario, *explain.Explanation) {
	share, p := ctx, &diagnosisBudget{Context: ctx}
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		share, cancel = context.WithTimeout(ctx, time.Until(end)*2/3)
		defer cancel()
	}
	o := shrink(share)
	p.timedOut[shrinking] = share.Err() != nil
	return o.Scenario, j.explain(p, o, sp)
}

// calmer looks for a scenario without faults in which the code fails in the same way, so that the
// reader need not wonder whether the faults are to blame. It stops after 50,000 events, which take about half a
// second. The limit is not a time, so that a seed always gives the same report.
func (s *Search) calmer(ctx context.Context, o *Outcome) *Outcome {
	defer func(was bool) { s.onlyMeasures = was }(s.onlyMeasures)
	s.onlyMeasures = true
	for seed, events := uint64(0), 0; events < 50_000 && ctx.Err() == nil; seed++ {
		calm := s.Judge.Judge(s.calm(seed, int64(2+seed%2)), Aimed).Final
		if o.Like(calm) && !calm.HasMismatchedTTL() {
			calm.Scenario.ClockBound = o.Scenario.ClockBound.Including(&o.Scenario)
			calm.isDistinct = o.isDistinct
			return calm
		}
		if calm.History == nil { // the run did not end
			break
		}
		events += max(calm.History.Len(), 100) // even an empty run has its cost
	}
	return o
}

// ShrinkWithin shrinks and explains a failure until ctx ends, and stays inside the space.
func (j *Judge) ShrinkWithin(ctx context.Context, sp space.Space, o *Outcome) (scenario.Scenario, *explain.Explanation) {
	return j.shrinkAndExplain(ctx, sp, func(ctx context.Context) *Outcome { return j.shrunk(ctx, sp, o) })
}

// shrunk returns the run of the smallest scenario that it can find. If a stopped clock and a step both give the failure,
// it takes the step, which is what happens in production.
func (j *Judge) shrunk(ctx context.Context, sp space.Space, o *Outcome) *Outcome {
	const rounds = 4 // simpler inputs may need fewer faults, and the other way round
	o = j.withSimplerInputs(ctx, o)
	for range rounds {
		o = j.withFewerFaults(ctx, sp, o)
		before := new(o.pinnedInputs()).Lines()
		o = j.withSimplerInputs(ctx, o)
		if slices.Equal(before, o.Scenario.Inputs.Lines()) {
			break
		}
	}
	if named := j.withNamedFaults(ctx, sp, o); named != nil {
		return j.shrunk(ctx, sp, named)
	}
	o = cmp.Or(j.withFewerLostWrites(ctx, sp, o), o)
	o = j.withNamedCalls(ctx, o)
	o = j.withPlacedTicks(ctx, o)
	for _, sc := range stepsForFreezes(o.Scenario) {
		if j.code && ctx.Err() == nil && sc.Check() == nil && space.Contains(sp, sc, o.Scenario) && settings.Of(sp).Allows(fault.Step) {
			if stepped := j.Inspect(sc); o.Like(stepped) && !stepped.HasMismatchedTTL() {
				return j.shrunk(ctx, sp, stepped.inPlaceOf(o))
			}
		}
	}
	return o
}

// withFewerFaults returns the run of a smaller scenario with the same inputs.
func (j *Judge) withFewerFaults(ctx context.Context, sp space.Space, o *Outcome) *Outcome {
	if small, err := j.smaller(ctx, sp, o); err == nil {
		if again := j.Inspect(small); o.Like(again) {
			return again.inPlaceOf(o)
		}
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

// inPlaceOf gives a run what the search knows about another with the same failure, and returns it.
func (o *Outcome) inPlaceOf(other *Outcome) *Outcome {
	o.short, o.keeps, o.isDistinct = other.short, other.keeps, other.isDistinct
	return o
}

// smaller returns a smaller scenario that fails in the same way, and is no harder on a lock.
func (j *Judge) smaller(ctx context.Context, sp space.Space, o *Outcome) (small scenario.Scenario, err error) {
	if o.Violation != nil && o.keeps == nil && !o.isDistinct && len(j.rules.Accepted) == 0 {
		small = o.Scenario
		_, _ = onGoroutine(func() { small, err = search.Shrink(ctx, sp, o.Scenario, o.Violation.Invariant, j.options...) })
		return small, err
	}
	small = search.ShrinkWhile(ctx, sp, o.Scenario, func(c scenario.Scenario) (events int, fails bool) {
		if isHarder(c, o.Scenario) {
			return 0, false
		}
		if again := j.Try(c); o.Like(again) && (o.keeps == nil || o.keeps(again.History)) {
			return again.History.Len(), true
		}
		return 0, false
	})
	if o.Violation != nil {
		small.Expect = &scenario.Expect{Breaks: j.Try(small).Verdict.Broken()}
	}
	return small, nil
}
