package judge

import (
	"cmp"

	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/rules"
)

// This file accounts for the runs of a search that fail. Judge.Try counts each. Whatever then looks at the failure must
// report, accept or excuse it, because a search passes only if the counts add up.

// account returns the judge's account, or one that nobody reads.
func (j Judge) account() *coverage.Account { return cmp.Or(j.Account, new(coverage.Account)) }

// count enters a run that has failed, even if the test accepts that.
func (j Judge) count(o *outcome.Outcome) {
	switch runs := &j.account().FailedRuns; {
	case o.Failed():
		runs.All++
		o.Unsettled = 1
	case o.IsAccepted():
		runs.All++
		runs.Accepted++
	}
}

// takeUnsettled returns for how many failed runs an outcome stands. The caller must count them.
func takeUnsettled(o *outcome.Outcome) (runs int) {
	runs, o.Unsettled = o.Unsettled, 0
	return runs
}

// Settle accounts for a run whose reruns are done, and reports whether the caller must report its failure. The one
// failure that it excuses is that of a scenario which was drawn for another TTL than the code uses.
func (j Judge) Settle(o *outcome.Outcome) (isFailure bool) {
	if !o.Failed() || o.HasMismatchedTTL() {
		j.Excuse(o, rules.MismatchedTTL)
		return false
	}
	j.account().FailedRuns.Reported += takeUnsettled(o)
	if o.Kind == outcome.Found {
		j.reportedFindings[o.Finding.Signature()] = true
	}
	return true
}

// Excuse settles a run by a rule. It does nothing if the run has passed.
func (j Judge) Excuse(o *outcome.Outcome, by rules.Excuse) {
	j.account().FailedRuns.Excuse(takeUnsettled(o), by)
}

// Supersede returns the outcome that stands for a run and its rerun. That is the rerun, whose pass excuses the run. But a
// rerun that was interrupted has shown nothing, so a failure stays.
func (j Judge) Supersede(o, rerun *outcome.Outcome, by rules.Excuse) *outcome.Outcome {
	switch {
	case !rerun.Failed():
		j.Excuse(o, by)
	case rerun.Kind == outcome.Interrupted && o.Failed():
		o.Unsettled += takeUnsettled(rerun)
		return o
	default:
		rerun.Unsettled += takeUnsettled(o)
	}
	return rerun
}

// Adopt counts the failure of an experiment in the judge's account, and returns it. The caller must settle it.
func (j Judge) Adopt(o *outcome.Outcome) *outcome.Outcome {
	j.account().FailedRuns.All += o.Unsettled
	return o
}
