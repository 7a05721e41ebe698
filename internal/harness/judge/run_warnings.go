package judge

import (
	"driftlock/internal/harness/coverage"
	"driftlock/internal/harness/outcome"
	"driftlock/internal/simdata/rules"
)

// WarnOf adds the warnings that a single run can show to the account, if the run has passed. The warnings of rules.FixedGate gate
// only in the kinds of run that its release has made, so byChance must be true for any other.
func (j Judge) WarnOf(o *outcome.Outcome, byChance bool) {
	if o.Failed() {
		return
	}
	byChance = byChance || j.HasUnaskedSilence(&o.Scenario)
	j.account.Warn(coverage.Warning{Name: rules.BusyLoop, Text: o.BusyLoop, ByChance: byChance})
	j.account.Warn(coverage.Warning{Name: rules.SharedPath, Text: j.sharedPath(o), ByChance: byChance})
	j.account.Warn(coverage.Warning{Name: rules.SilentWait, Text: j.silentWait(o), ByChance: byChance})
}
