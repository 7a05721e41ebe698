package coverage

import (
	"slices"

	"driftlock/sim/internal/coverage/searchplan"
)

// Each measurement of a drift margin is an entry of the search plan. An entry has the least gap that the search has found
// between a holder and its rival, if any, and the reason why the measurement has failed, if it has. This file reads an entry
// as one of eight states. For a key with a TTL of 10s, the most common ones are:
//
//	hasMargin      the holder stops at a deadline of 9.9s
//	isNegative     the holder's deadline is 10s, and its clock runs slow
//	lacksDeadline  the work takes 8s, and nothing would stop it after 10s
//	isBrief        the work takes 1s, so only a pause of 9s could make it overlap

// A marginState is what a measurement shows. The greater it is, the more urgent it is for the user.
type marginState uint8

const (
	hasNoRival    marginState = iota // no other client does this work
	isFenced                         // its writes have fencing tokens, so it needs no margin
	neverExpires                     // its lock has no TTL
	hasMargin                        // it stops before a rival can get the lock
	isUnmeasured                     // the search could not tell
	isBrief                          // it lacks a deadline or a margin, but only a long pause could show that
	lacksDeadline                    // it may go on after its lease has ended
	isNegative                       // a rival can get the lock before its deadline
)

func (s marginState) hasFigure() bool { return s == hasMargin || s == isNegative }

// stateOf returns what one measurement shows.
func stateOf(e *searchplan.Entry) marginState {
	m := e.Margin // nil if no gap was found
	hasValidGap := e.State == searchplan.Measured || hasUpperBound(e)
	overlaps := m != nil && m.Rounded() < 0
	// Delays were seen to let the holder work later, or its gap is positive only because its work happens to end early.
	hasNoDeadline := e.Reason.MayWorkLater() || hasValidGap && m.IsByLuck()
	switch {
	case m != nil && !m.Unfenced:
		return isFenced
	case m != nil && m.NeedsPause > 0 && (overlaps || hasNoDeadline):
		return isBrief
	case overlaps:
		return isNegative
	case hasNoDeadline:
		return lacksDeadline
	case hasValidGap:
		return hasMargin
	case e.Reason == searchplan.NeverExpires:
		return neverExpires
	case e.Reason == searchplan.NoRivals, e.Reason == searchplan.Shared, e.Reason == searchplan.DoneOnce:
		return hasNoRival
	case e.IsVariant: // if "job-1" was measured, a failure for "job-2" casts no doubt on the work
		return hasNoRival
	}
	return isUnmeasured
}

// hasUpperBound reports whether a failed measurement has still found a gap that the margin can't exceed.
func hasUpperBound(e *searchplan.Entry) bool {
	reasons := []searchplan.Reason{searchplan.Varies, searchplan.OnSchedule, searchplan.OutOfRuns}
	return e.Margin != nil && slices.Contains(reasons, e.Reason)
}

// finishesWithoutDeadline reports whether work without fencing tokens has a positive gap only because it happens to end early.
func finishesWithoutDeadline(e *searchplan.Entry) bool {
	return e.Margin.IsByLuck() && e.Margin.Unfenced
}

// isLeftToLongerSearch reports whether a short search has ended before it measured some work.
func isLeftToLongerSearch(e *searchplan.Entry) bool {
	return e.Reason == searchplan.BeyondSize && !e.IsVariant
}

// worstOf returns the most severe state of some entries, and the entry with the least margin in that state.
func worstOf(entries []*searchplan.Entry) (state marginState, worst *searchplan.Entry) {
	for _, e := range entries {
		s := stateOf(e)
		if worst == nil || s > state || s == state && hasLessMargin(e, worst) {
			state, worst = s, e
		}
	}
	return state, worst
}

// hasLessMargin reports whether a has a margin, and b has a larger one or none.
func hasLessMargin(a, b *searchplan.Entry) bool {
	return a.Margin != nil && (b.Margin == nil || a.Margin.Is < b.Margin.Is)
}

// measurementsOf returns the entries about marked work, without the variants that the search has only counted.
func measurementsOf(plan *searchplan.Plan) []*searchplan.Entry {
	return plan.Where(func(e *searchplan.Entry) bool { return e.Subject == searchplan.Work && e.State != searchplan.Counted })
}

// plansWork reports whether the search has seen marked work.
func plansWork(plan *searchplan.Plan) bool {
	return len(plan.Where(func(e *searchplan.Entry) bool { return e.Subject == searchplan.Work })) > 0
}

func nameOf(e *searchplan.Entry) string { return e.Name }

// named returns the entries about the work with one name.
func named(entries []*searchplan.Entry, work string) []*searchplan.Entry {
	return slices.DeleteFunc(slices.Clone(entries), func(e *searchplan.Entry) bool { return e.Name != work })
}
