package margin

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
)

// This file tells a lock that cannot expire from a lease that is longer than any outage of the measurement.

// anHour stays below the TTL of most keys that only mark a job as done. Those expire too, and no work rests on them by then.
const anHour = clock.Duration(55 * time.Minute)

// neverExpires reports whether a rival is still kept out when much time has passed. Wall clocks skip that time, which costs
// nothing. A host or a peer may count by its monotonic clock, so then the time has to pass.
func (r *cutResult) neverExpires() bool {
	isOwnCode := func(q request) bool { return q.callee >= 0 && r.sc.Clients[q.callee].Store == "" }
	e := *r.trialRunner
	if slices.ContainsFunc(e.answeredBy(e.lastAnswered), isOwnCode) {
		if e.scale = anHour / 2; !r.canAfford(e.scale) {
			return false
		}
		result := e.runTrial("see whether the lease ever ends", trial{rival: rivalTiming{starts: [2]clock.Duration{e.horizon(), never}}})
		return result.ran && result.rivalEnters == never
	}
	t := trial{rival: rivalTiming{starts: [2]clock.Duration{e.cut() + e.connectTime(), never}}}
	sc, _, ok := e.scenarioOfAnyLength(t)
	if !ok || !e.mayRun() {
		return false
	}
	skipped := anHour
	if r.entry.isStillInside { // the work may outlast any lease
		skipped = target.Ages
	}
	run := e.testbed.Probe(target.WithTimeSkipped(sc, e.holder, e.cut(), skipped), rules.MeasuringOutage)
	_, until := e.outage(t)
	return run != nil && e.work.timesIn(run.History, e.holder, e.cut(), until).rivalEnters == never
}
