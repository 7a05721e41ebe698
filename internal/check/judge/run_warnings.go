package judge

import (
	"fmt"

	"driftlock/internal/check/coverage"
	"driftlock/internal/check/outcome"
	"driftlock/internal/run/event"
	"driftlock/internal/run/rules"
	"driftlock/internal/text/advice"
	"driftlock/sim/verdict"
)

// WarnOf adds the warnings that a single run can show to the account, if the run has passed. With byChance they do not gate. That is
// for a run which depends on the seed: a random scenario, a written race or a long sequence of actions.
func (j Judge) WarnOf(o *outcome.Outcome, byChance bool) {
	if o.Failed() {
		return
	}
	byChance = byChance || o.HasUnaskedSilence
	j.account.Warn(coverage.Warning{Name: rules.BusyLoop, Text: o.BusyLoop, ByChance: byChance})
	j.account.Warn(coverage.Warning{Name: rules.SharedPath, Text: j.sharedPath(o), ByChance: byChance})
	j.account.Warn(coverage.Warning{Name: rules.SilentWait, Text: j.silentWait(o), ByChance: byChance})
	j.warnOfHolds(event.UncheckedBy(o.Verdict), byChance)
	for _, line := range o.LateLines {
		text := "The assertion at " + line + " failed after the run had ended, so it did not count. " +
			"If it checks the outcome of the run, move it into p.Cleanup."
		j.account.Warn(coverage.Warning{Name: rules.LateAssertion, Text: text, ByChance: byChance})
	}
}

func (j Judge) warnOfHolds(u event.Unchecked, byChance bool) {
	if u.UnseenKey != "" {
		j.account.Warn(coverage.Warning{Name: rules.UnseenKey, Text: advice.UnseenKey(u.UnseenKey), ByChance: byChance})
	}
	if u.OverstatedKey != "" {
		text := fmt.Sprintf("In one run, p.Holds stated a deadline for %q that lay %v beyond the expiry of its keys. The run "+
			"passed only because the lease was renewed or ended early, so the drift factor may be too small. "+
			`Let renewals fail by adding With("partition") to the space, or measure the margin with package simlock.`,
			u.OverstatedKey, verdict.Near(int64(u.Excess), int64(u.Excess)))
		j.account.Warn(coverage.Warning{Name: rules.OverstatedDeadline, Text: text, ByChance: byChance})
	}
}
