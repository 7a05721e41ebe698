package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"driftlock/internal/job"
	"driftlock/internal/textio/cmdline"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/report/progress"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file takes one search of Check through its phases, and decides when each ends:
//
//	aimFaults       the runs without faults, a fault at each of their calls, and the margins
//	drawScenarios   random scenarios, such as "scenario 7"
//	challengeHolder a holder with the slowest clock is cut off, and a rival asks as its work ends
//	spendExtraTime  more aimed and random runs, if the user has given a time budget
//	Control         the negative control
//	repeatScenario  a check that a scenario gives the same run twice
//
// The margins can take thousands of runs, while a simple bug shows in the first random scenarios. So previewScenarios runs those
// before the margins. The last two phases only support a pass, and are left out after a failure.

// A Found is a failure of the search that is not like any before it.
type Found struct {
	*outcome.Outcome
	Where     string // such as "in scenario 7"
	Scenarios uint64 // a search of so many random scenarios would find it again
}

// Failures makes the whole search of the shard, until ctx or the loop ends. It yields each distinct failure, and at
// last an error if the test must fail although no run has.
func (s *Search) Failures(ctx context.Context, b Budget) iter.Seq2[Found, error] {
	return func(yield func(Found, error) bool) {
		shard := cmp.Or(s.config.Shard, job.Whole)
		b.allowsCut = s.judge.Allows(rules.TimeCut)
		r := &phases{Search: s, shard: shard, budget: b.shareOf(shard), ctx: ctx, yield: yield}
		if err := r.run(); err != nil && r.yield != nil {
			yield(Found{}, err)
		}
	}
}

// phases has the state of one call of Failures.
type phases struct {
	*Search
	shard  job.Shard
	budget Budget // of that shard
	ctx    context.Context
	yield  func(Found, error) bool // nil once the caller has left its loop
	drawn  int                     // random scenarios so far

	previewed    int // random scenarios that have run before the margins
	isPreviewing bool
}

func (r *phases) run() error {
	r.freeCost = r.judge.Cost()
	r.judge.Progress.Follow(r.stage)
	r.aimFaults()
	err := r.drawScenarios()
	r.challengeHolder()
	r.spendExtraTime()
	if err != nil || r.isCancelled() || len(r.reported) > 0 {
		return err
	}
	r.judge.Progress.Show(progress.Stage{Text: "the negative control, and a check that runs are reproducible"})
	LookBehindTimers(r.judge, r.FaultFreeScenario(1, 2), &r.Coverage)
	if err := r.Control(); err != nil {
		return err
	}
	r.repeatScenario()
	return nil
}

// isCancelled reports whether the caller has ended the search. Anything else that ends a phase is in the budget.
func (r *phases) isCancelled() bool { return r.yield == nil || r.ctx.Err() != nil }

// aimFaults runs the code without faults, aims faults at each of its calls, and measures its margins.
func (r *phases) aimFaults() {
	l := &lab{Search: r.Search, whole: r, limit: r.stopAiming}
	r.aimIn(l)
	if l.stop == sizeReached {
		r.Coverage.Plan.EndedBySize()
	}
	r.warnOfCut(l.stop, "the aimed faults", true)
}

// stopAiming says whether the aimed search ends now.
func (r *phases) stopAiming() stopReason {
	reason := r.budget.stopAiming(r.Coverage.Aimed, r.spent()/r.aimed.Parts(), r.OwesMargin())
	if reason == sizeReached && r.Coverage.Sometimes.HasUnreached() { // one of the faults that are left may lead there
		reason = notYet
	}
	if reason == notYet && r.isCancelled() {
		return cancelled
	}
	return reason
}

// hasTimeForRivals reports whether a rerun with a rival may begin. The size of the search does not limit those.
func (r *phases) hasTimeForRivals() bool {
	return !r.isCancelled() && !IsPast(r.budget.Budget) && !IsPast(r.budget.Deadline)
}

// drawScenarios tries the random scenarios of the usual search. Only -timeout can make a lack of them an error.
func (r *phases) drawScenarios() error {
	for ; !r.isCancelled(); r.drawNext() {
		reason := r.budget.stopDrawing(r.drawn, r.spent(), r.Coverage.Undecided())
		if reason == sizeReached && r.isTooShortToFail() {
			reason = notYet
		}
		if reason == notYet {
			continue
		}
		r.Coverage.Undrawn = max(0, r.budget.least-r.drawn)
		r.warnOfCut(reason, "the random scenarios", r.Coverage.Undrawn > 0)
		if reason == deadlineNear && r.Coverage.Undrawn > 0 {
			return errors.New(CutShort(r.drawn, r.budget.least))
		}
		break
	}
	return nil
}

// isTooShortToFail reports whether a short search would fail the test, perhaps for lack of something that a search of the
// usual size would see.
func (r *phases) isTooShortToFail() bool {
	if !r.budget.IsShort() || r.drawn >= r.budget.atLeast(fewest) || IsPast(r.budget.Deadline) {
		return false
	}
	return r.Coverage.Sometimes.HasUnreached() || slices.ContainsFunc(r.Coverage.Warnings(), coverage.Warning.Fails)
}

// challengeHolder makes the worst case for a lease, if no run has failed so far. One shard does that for all. A suite has a
// test of its own for the clocks, and its clients follow scripts that rely on their starts.
func (r *phases) challengeHolder() {
	hasWork := r.judge.HasWorkload() && (r.Coverage.Grants > 0 || r.Coverage.Marks.HasMarks())
	if !hasWork || r.shard.Index > 1 || len(r.reported) > 0 || r.judge.Config().Suite.IsSet {
		return
	}
	w := worstCase{space: r.fitted(), draw: r.Draw, scale: r.scale}
	w.try = func(sc scenario.Scenario) (run, failure *outcome.Outcome) {
		if r.isCancelled() || IsPast(r.budget.Deadline) {
			return nil, nil
		}
		return r.tryWorstCase(sc)
	}
	if w.run(); w.failure != nil && r.isNewFailure(w.failure) {
		r.found(w.failure, "in the worst case", uint64(r.drawn))
	}
}

// spendExtraTime uses the rest of the user's time budget: first for aimed faults beyond the caps, then for random scenarios.
func (r *phases) spendExtraTime() {
	hasTime := func() bool { return r.budget.given > 0 && !r.isCancelled() && !IsPast(r.budget.Extra) }
	if hasTime() {
		r.Deepen(hasTime)
	}
	for !r.budget.explicit && hasTime() {
		r.drawNext()
	}
}

// repeatScenario checks that runs repeat. One shard does that for all.
func (r *phases) repeatScenario() {
	if r.shard.Index > 1 || IsPast(r.budget.Deadline) {
		return
	}
	if o := r.Repeat(); o != nil {
		r.found(o, "in the repetition of a scenario that had passed", uint64(r.drawn))
	}
}

// scenarioAt returns the number in the whole search, the seed and the name of one of the shard's random scenarios.
func (r *phases) scenarioAt(index int) (n, seed uint64, where string) {
	n = r.shard.Offset(uint64(index)) + 1
	return n, r.seedMask() ^ n, fmt.Sprint("in scenario ", n)
}

// seedMask turns the number of a random scenario into its seed by XOR, and back. Small seeds share no scenario.
func (s *Search) seedMask() uint64 { return s.config.Seed<<32 ^ s.config.Seed>>32 }

// drawNext tries the next random scenario of the shard.
func (r *phases) drawNext() {
	n, seed, where := r.scenarioAt(r.drawn)
	r.drawn++
	if r.drawn > r.previewed {
		r.announce(where)
	}
	if o := r.Seed(seed); o != nil {
		r.found(o, where, n)
	}
}

func (r *phases) foundByAiming(o *outcome.Outcome) (wantsMore bool) {
	where := "in run "
	if len(o.Scenario.Aimed)+len(o.Scenario.Faults)+len(o.Scenario.Network.Cuts) > 0 {
		where = "in aimed run "
	}
	return r.found(o, fmt.Sprint(where, r.Coverage.Aimed), 1)
}

// found yields a failure, unless the caller has left its loop. It reports whether the caller wants more.
func (r *phases) found(o *outcome.Outcome, where string, scenarios uint64) (wantsMore bool) {
	if r.yield != nil && !r.yield(Found{o, where, scenarios}, nil) {
		r.yield = nil
	}
	r.MarkReported(o.Signature())
	return r.yield != nil
}

// announce notifies the caller of the random scenario that is next.
func (r *phases) announce(where string) {
	if r.config.OnDraw != nil {
		r.config.OnDraw(where)
	}
}

// warnOfCut adds a warning if time has ended a part of the usual search. It fails the test if a pass needs that part.
func (r *phases) warnOfCut(reason stopReason, part string, isNeeded bool) {
	var text string
	switch reason {
	case budgetOver:
		text = fmt.Sprintf("The time budget has cut the usual search, during %s: raise it.", part)
	case deadlineNear:
		text = fmt.Sprintf("-timeout has cut the usual search, during %s: raise it, as with %s.", part, cmdline.LongerTimeout())
	default:
		return
	}
	r.Coverage.Warn(coverage.Warning{Name: rules.TimeCut, Text: text, ByChance: !isNeeded})
}

// spent returns the cost of the runs that count against the budget.
func (s *Search) spent() int { return s.judge.Cost() - s.freeCost }

// exemptSince lets the runs take nothing from the budget that were made since spent returned some cost.
func (s *Search) exemptSince(spent int) { s.freeCost += s.spent() - spent }

// previewScenarios runs the first random scenarios on a copy of the search, so only a failure has any effect now. A run that
// passes is made again when its turn comes. Findings and recovery are judged only then, because they depend on all that the
// aimed search learns.
func (r *phases) previewScenarios() {
	ahead := *r.Search
	ahead.Coverage, ahead.scale.ttls = coverage.Coverage{}, slices.Clip(r.scale.ttls)
	j := r.judge.Preview()
	r.isPreviewing = true
	defer func() { r.isPreviewing = false }()
	isCheap := func() bool { return j.Cost() < defaultCost }
	for r.previewed < r.budget.early && isCheap() && r.lab.Status() == target.Searching {
		n, seed, where := r.scenarioAt(r.previewed)
		r.announce(where)
		o := ahead.judgeSeed(j, seed)
		r.previewed++
		switch {
		case !o.Failed():
			ahead.Coverage.Add(j.Test(), o)
		case o.HasMismatchedTTL(): // the failure is excused
		case !r.isNewFailure(r.judge.Adopt(o)): // it has been reported
		case !r.found(o, where, n): // the search ends, so these scenarios get no turn
			r.Coverage.Runs, r.Coverage.Failed = ahead.Coverage.Runs, 1
		}
	}
}
