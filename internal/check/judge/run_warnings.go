package judge

import (
	"driftlock/internal/check/coverage"
	"driftlock/internal/check/outcome"
	"driftlock/internal/run/rules"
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
	for _, line := range o.LateLines {
		text := "The assertion at " + line + " failed after the run had ended, so it did not count. " +
			"If it checks the outcome of the run, move it into p.Cleanup."
		j.account.Warn(coverage.Warning{Name: rules.LateAssertion, Text: text, ByChance: byChance})
	}
}
