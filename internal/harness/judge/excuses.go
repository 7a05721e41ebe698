package judge

import (
	"runtime"
	"slices"

	"driftlock/clock"
	"driftlock/internal/simdata/fault"
	"driftlock/internal/simdata/rules"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/verdict"
)

// This file says when the excuses of package rules apply that need to know the test, or another run.

// blamed returns a verdict without the violations of rules.LostTokens, which no code can prevent. A sweep, or a scenario
// with resources of its own, may be about just that, so it keeps them.
func (j *Judge) blamed(o *Outcome) verdict.Verdict {
	v, sc := o.Verdict, &o.Scenario
	if j.code && !rules.BareLock.In(sc) && len(sc.Resources) == 0 && verdict.Explained(scenario.StaleWrite, v.Unmet) {
		v.Violations = slices.DeleteFunc(slices.Clone(v.Violations), func(v verdict.Violation) bool {
			return rules.LostTokens.Covers(v.Invariant)
		})
	}
	if o.isCutByRealTime() { // what is judged at the end of a run may be due to the cut
		v.Violations = slices.DeleteFunc(slices.Clone(v.Violations), func(v verdict.Violation) bool {
			return v.Invariant == scenario.LeftoverKey || v.Invariant == scenario.NoRecovery
		})
	}
	return v
}

// HasMismatchedTTL reports whether rules.MismatchedTTL excuses the failure of a run.
func (o *Outcome) HasMismatchedTTL() bool {
	if o.Violation == nil || !rules.MismatchedTTL.Covers(o.Violation.Invariant) {
		return false
	}
	excused := verdict.Explained(o.Violation.Invariant, o.Verdict.Unmet)
	return excused && !verdict.Explained(o.Violation.Invariant, verdict.Assumptions(&o.Scenario))
}

// mayFailByScale reports whether rules.NewTTL may excuse the failure of a run. The length of a run, its grace period and
// the faults that a lock must withstand all follow from the TTLs. Any other failure would count with any TTL.
func (o *Outcome) mayFailByScale() bool {
	if o.Panic != nil {
		if _, isCrash := o.Panic.Value.(runtime.Error); isCrash { // any other panic may be an assertion
			return false
		}
	}
	isAtEnd := o.at() >= min(o.Scenario.CalmFrom(), int64(o.Scenario.Until))
	return isAtEnd || len(o.Verdict.Unmet) > 0 || o.Panic == nil && (o.Violation == nil || !isSafety(o))
}

// isSafety reports whether a violation is about what has happened, and not about how long something has taken. For how
// long a pause excuses a section depends on the TTL.
func isSafety(o *Outcome) bool {
	isPause := func(f scenario.Fault) bool { return f.Kind == fault.Pause }
	if o.Violation.Invariant == scenario.TwoHolders && slices.ContainsFunc(o.History.Scenario.Faults, isPause) {
		return false
	}
	return rules.MismatchedTTL.Covers(o.Violation.Invariant) && o.Violation.Invariant != scenario.LeftoverKey
}

// replacements are the excuses that only another run can decide. That run then stands for the first.
var replacements = []struct {
	rules.Excuse
	rerun
}{
	{rules.FatalAfterEnd, rerun{[]Scope{AsItIs, OwnFaults, Drawn, Aimed}, (*Judge).longer}},
	{rules.WallClockLock, rerun{[]Scope{Drawn, Aimed}, (*Judge).withBootClocks}},
}

// longer decides whether the code called p.Fatalf after the end of a run only because of that end.
func (*Judge) longer(o *Outcome) (_ scenario.Scenario, ok bool) {
	sc := o.Scenario
	sc.Until = min(clock.Duration(2*max(o.lateFailure, sc.Last())), scenario.MaxSpan)
	return sc, !o.Failed() && o.lateFailure != 0
}

// withBootClocks gives every client the clock that never jumps or stops.
//
// In some scenarios p.Clock is a wall clock, which may be an hour off, so that the test's own checks can find bugs
// with timestamps. But p.Lock then uses it too, which it does not in production, and correct code that passes the
// deadline of a token to package context would be blamed. So a violation must recur with the lock's real clock.
func (j *Judge) withBootClocks(o *Outcome) (sc scenario.Scenario, ok bool) {
	underLock := j.code && o.Failure == Violated && o.has(history.Wanted) && !o.ofTheLock()
	readsWall := func(c scenario.Client) bool { return c.ProgramClock == scenario.Wall }
	if !underLock || !slices.ContainsFunc(o.Scenario.Clients, readsWall) {
		return sc, false
	}
	sc = o.Scenario.Clone()
	for i := range sc.Clients {
		sc.Clients[i].ProgramClock = ""
	}
	return sc, true
}
