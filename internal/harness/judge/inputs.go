package judge

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"driftlock/internal/harness/aim"
	"driftlock/internal/harness/ledger"
	"driftlock/internal/simdata/drawn"
	"driftlock/internal/simdata/inputs"
	"driftlock/sim/scenario"
)

// This file pins and shrinks what the code has drawn with simtest.Input and simtest.Repeat.

// pinnedInputs returns the inputs of a run, in the form that does not depend on its seed.
func (o *Outcome) pinnedInputs() drawn.Inputs {
	if o.notes.Inputs == nil {
		was := o.Scenario.Inputs
		was.Drawn, was.Steps = nil, 0
		return was
	}
	return o.notes.Inputs.Pinned(o.Scenario.Inputs)
}

// pinInputs writes those into the run's scenario.
func (o *Outcome) pinInputs() { o.Scenario.Inputs = o.pinnedInputs() }

// StaleInputs returns how the inputs that the run's scenario pins have changed, or "".
func (o *Outcome) StaleInputs() string { return o.notes.Inputs.Stale() }

// StaleNote is StaleInputs as a paragraph, for the report of a file that still fails.
func (o *Outcome) StaleNote() string {
	var b strings.Builder
	if stale := o.StaleInputs(); stale != "" {
		writeAll(&b, "Note:", []string{stale})
	}
	return b.String()
}

// UndrawnInputs names one of them that the run has not drawn, or returns "".
func (o *Outcome) UndrawnInputs() string { return o.notes.Inputs.Undrawn(o.Scenario.Inputs) }

// withSimplerInputs returns a run with the same failure, whose inputs are pinned.
func (j *Judge) withSimplerInputs(ctx context.Context, o *Outcome) *Outcome {
	if o.notes.Inputs == nil {
		return o
	}
	s := inputs.Shrinker{Context: ctx, Best: o.pinnedInputs()}
	s.Fails = func(simpler drawn.Inputs) bool {
		sc := o.Scenario
		sc.Inputs = simpler
		again := j.failsReaimed(ctx, o, sc)
		o = cmp.Or(again, o)
		return again != nil
	}
	s.Shorten()
	if o.notes.Inputs != nil {
		s.Best = o.pinnedInputs()
		s.Simplify(o.notes.Inputs)
	}
	o.pinInputs()
	return o
}

// failsReaimed returns a run of a scenario that fails like o, or nil. Other inputs move a call and change its key, so an aimed
// fault is also tried at other calls from its line.
func (j *Judge) failsReaimed(ctx context.Context, o *Outcome, sc scenario.Scenario) *Outcome {
	const most = 5
	tries := []scenario.Scenario{sc}
	for i := 0; i < min(len(tries), most) && ctx.Err() == nil; i++ {
		again := j.Try(tries[i])
		if o.Like(again) && !again.HasMismatchedTTL() && (o.keeps == nil || o.keeps(again.History)) {
			return again.inPlaceOf(o)
		}
		if i == 0 && again.History != nil {
			tries = append(tries, aim.Reaimed(sc, again.History, o.History.Strikes)...)
		}
	}
	return nil
}

// inputCoverage is what a summary says about inputs.
func (c *Coverage) inputCoverage() (r remarks) {
	if c.Ledger != nil {
		r.addIf(c.Ledger.Explored > 0, "explored in %d runs without faults", c.Ledger.Explored)
	}
	var counts []string
	for _, name := range slices.Sorted(maps.Keys(c.Actions)) {
		skipped := clauseIf(c.SkippedActions[name] > 0, fmt.Sprintf(" (and %d skipped)", c.SkippedActions[name]))
		counts = append(counts, fmt.Sprintf("%s=%d%s", name, c.Actions[name], skipped))
	}
	r.addIf(len(counts) > 0, "actions: %s", strings.Join(counts, ", "))
	return append(r, c.raceCoverage()...)
}

// raceCoverage says how many of the races that runs without faults suggest were tried. Shards may have seen the same.
func (c *Coverage) raceCoverage() (r remarks) {
	count := func(kind string) (tried, all int) {
		isTried := map[uint64]bool{}
		for _, e := range c.Ledger.Where(func(e *ledger.Entry) bool { return e.Subject == ledger.Race && e.Fault == kind }) {
			isTried[e.Call] = isTried[e.Call] || e.State == ledger.Tried
		}
		for _, is := range isTried {
			tried += oneIf(is)
		}
		return tried, len(isTried)
	}
	tried, all := count(ledger.Conflict)
	r.addIf(all > 0, "%d of %d conflicts were tried inside a delay", tried, all)
	lacksRoom := func(e *ledger.Entry) bool { return e.Fault == ledger.Conflict && e.Reason == ledger.NoRoom }
	r.addIf(tried < all && len(c.Ledger.Where(lacksRoom)) > 0, "some take longer than the longest delay, or need one more user or client")
	tried, all = count(ledger.Audited)
	r.addIf(all > 0, "%d of %d faults in an action were followed by a call of each action", tried, all)
	isLeft := func(e *ledger.Entry) bool { return e.Subject == ledger.Race && e.Reason == ledger.Capped }
	r.addIf(len(c.Ledger.Where(isLeft)) > 0, "-driftlock.time tries more of those")
	return r
}

// Sequences says how long those of simtest.Repeat are, besides the usual short ones.
type Sequences struct {
	Mean    int  // 0: there are no others
	IsAsked bool // the user has set Mean, so all have it
}
