package judge

import (
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/driftfactor"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/rules"
)

// This file warns of what the verdict of a run has left unchecked.

// lateAssertions finds the checks of the test that have failed too late to count.
func lateAssertions(o *outcome.Outcome) (w coverage.Warnings) {
	for _, line := range o.AfterEnd.Lines {
		w.AddIf(true, rules.LateAssertion, "The assertion at %s failed after the run had ended, so it did not count. "+
			"If it checks the outcome of the run, move it into p.Cleanup.", line)
	}
	return w
}

// uncheckedLeases finds the leases whose keys, deadline or clock the verdict could not vouch for.
func uncheckedLeases(o *outcome.Outcome) (w coverage.Warnings) {
	u := o.Verdict.Unchecked()
	if u.UnseenKey != "" {
		mayBeRight := !o.IsFaultless() || len(event.RolesOf(o.History).Redis) == 0 // a fault has taken the key, or the lock is elsewhere
		w = append(w, coverage.Warning{Name: rules.UnseenKey, Text: driftfactor.UnseenKey(u.UnseenKey), ByChance: mayBeRight})
	}
	w.AddIf(u.OverstatedKey != "", rules.OverstatedDeadline, "In one run, p.Holds stated a deadline for %q that lay %v beyond the "+
		"expiry of its keys. The run passed only because the lease was renewed or ended early, so the drift factor may be too small. "+
		`Let renewals fail by adding With("partition") to the space, or measure the margin with package simlock.`,
		u.OverstatedKey, arith.Near(int64(u.Excess), int64(u.Excess)))
	w.AddIf(u.ForeignClockKey != "", rules.UnjudgedClock,
		"The redlock on %q has a clock of your own, which the test leaves unchecked, so a slow clock may pass.", u.ForeignClockKey)
	return w
}
