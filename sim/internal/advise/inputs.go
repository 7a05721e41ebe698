package advise

import (
	"cmp"
	"context"

	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/inputs"
	"driftlock/sim/scenario"
)

// This file pins and shrinks what the code has drawn with simtest.Input and simtest.Repeat.

// withPinnedInputs returns a run with its inputs in its scenario.
func withPinnedInputs(o *outcome.Outcome) *outcome.Outcome {
	sc := o.Scenario
	sc.Inputs = o.PinnedInputs()
	return o.With(sc)
}

// withSimplerInputs returns a run with the same failure, whose inputs are pinned.
func (d Diagnoser) withSimplerInputs(ctx context.Context, o *outcome.Outcome) *outcome.Outcome {
	if o.Notes.Inputs == nil {
		return o
	}
	s := inputs.Shrinker{Context: ctx, Best: o.PinnedInputs()}
	s.Fails = func(simpler savedinput.Inputs) bool {
		sc := o.Scenario
		sc.Inputs = simpler
		again := d.failsReaimed(ctx, o, sc)
		o = cmp.Or(again, o)
		return again != nil
	}
	s.Shorten()
	if o.Notes.Inputs != nil {
		s.Best = o.PinnedInputs()
		s.Simplify(o.Notes.Inputs)
	}
	return withPinnedInputs(o)
}

// failsReaimed returns a run of a scenario that fails like o, or nil. Other inputs move a call and change its key, so an aimed
// fault is also tried at other calls from its line.
func (d Diagnoser) failsReaimed(ctx context.Context, o *outcome.Outcome, sc scenario.Scenario) *outcome.Outcome {
	const most = 5
	tries := []scenario.Scenario{sc}
	for i := 0; i < min(len(tries), most) && ctx.Err() == nil; i++ {
		again := d.try(tries[i])
		if d.shrinksTo(o, again) && !again.HasMismatchedTTL() {
			return again
		}
		if i == 0 && again.History != nil {
			tries = append(tries, target.Reaimed(sc, again.History, o.History.Injections)...)
		}
	}
	return nil
}
