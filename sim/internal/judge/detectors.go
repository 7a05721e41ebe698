package judge

import (
	"slices"

	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/run/rules"
)

// A detector looks for one kind of problem that a single run can show. Its file has all of it: what it remembers of earlier
// runs, its condition and its words. A problem that takes the sum of many runs has an analyzer in package coverage instead.

// findingDetectors returns those whose result becomes a failure, which shrinks: see findings.go.
func (t trial) findingDetectors() []func(*outcome.Outcome) []outcome.Finding {
	return []func(*outcome.Outcome) []outcome.Finding{t.lostTTL, t.stuckActions, t.stuckCall, t.leaks, t.retryStorm, t.foreignDelete}
}

// detected has what the detectors remember.
type detected struct {
	createdPaths createdPaths
	leaseKeys    leaseKeys
	guardedWork  guardedWork
	endlessPiles endlessPiles
}

// WarnOf adds the warnings of a run to the account, if the run has passed. Their detectors give only a text.
func (j Judge) WarnOf(o *outcome.Outcome) {
	if !o.Failed() {
		busyLoop := coverage.Warnings{{Name: rules.BusyLoop, Text: report.BusyLoop(o)}}
		j.account().Warn(slices.Concat(busyLoop, j.sharedPath(o), uncheckedLeases(o), lateAssertions(o))...)
	}
}

// announceBusyLoop notifies the judge's Watch of the first run that has one.
func (j Judge) announceBusyLoop(o *outcome.Outcome) {
	if j.Watch.OnBusyLoop == nil || j.hasReportedLoop {
		return
	}
	if text := report.BusyLoop(o); text != "" {
		j.Watch.OnBusyLoop(text)
		j.hasReportedLoop = true
	}
}
