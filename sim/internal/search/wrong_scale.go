package search

import (
	"runtime"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file decides whether a failure may be due to a scenario that was drawn for the wrong TTL. If a scenario for 10s gives
// code with a lease of a minute only 30s to recover, its no-recovery is no bug. A nil dereference in that run is one.

// mayFailByScale reports whether rules.NewTTL may excuse the failure of a run. The length of a run, its grace period and
// the faults that a lock must withstand all follow from the TTLs. Any other failure would count with any TTL.
func mayFailByScale(o *outcome.Outcome) bool {
	if o.Panic != nil {
		if _, isCrash := o.Panic.Value.(runtime.Error); isCrash { // any other panic may be an assertion
			return false
		}
	}
	isAtEnd := o.At() >= min(rules.RecoveryFrom(&o.Scenario), int64(o.Scenario.Until))
	if isAtEnd || len(o.Verdict.Unmet) > 0 {
		return true
	}
	failsWithAnyTTL := o.Panic != nil || o.Violation != nil && isSafety(o)
	return !failsWithAnyTTL
}

// isSafety reports whether a violation is about what has happened, and not about how long something has taken. For how
// long a pause excuses a section depends on the TTL.
func isSafety(o *outcome.Outcome) bool {
	isPause := func(f scenario.Fault) bool { return f.Kind == fault.Pause }
	if o.Violation.Invariant == scenario.TwoHolders && slices.ContainsFunc(o.History.Scenario.Faults, isPause) {
		return false
	}
	return rules.MismatchedTTL.Covers(o.Violation.Invariant) && o.Violation.Invariant != scenario.LeftoverKey
}
