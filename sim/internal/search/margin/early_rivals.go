package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/network"
)

// This file has the rivals that start before the holder's grant. Take a job that gets a lease of 10 s again and again,
// and works at a tick every 30 s. For a tick at the end of the holder's lease, its rival must start 20 s before that
// lease, and must not take the lease meanwhile.

// startRivalBeforeGrant bisects for the start of such a rival. Lag is the time from a rival's start to its work.
func (e rivalSearch) startRivalBeforeGrant(best *rivalEntry, lag clock.Duration) {
	asksByItself := e.alone && !e.isOnRequest()
	shortestTTL := slices.Min(e.knownTTLs(e.sc.Lock.TTL))
	mayOutlastLease := shortestTTL/2 < lag && lag < never
	if !asksByItself || e.isRenewal() || !mayOutlastLease || !e.hasAskedBefore() {
		return
	}
	t := best.trial
	t.rival.isKeptOut = true
	e.bisectRival(best, starting(t, 0), 0, e.cut(), lag, nil)
}

// hasAskedBefore reports whether the holder has made the last request of its cut point at some earlier time too.
func (e rivalSearch) hasAskedBefore() bool {
	requests := e.answeredBy(e.lastAnswered)
	last := requests[len(requests)-1]
	return slices.ContainsFunc(requests, func(q request) bool {
		return q.id.ByStack() == last.id.ByStack() && q.answered < last.SentAt()-e.grantTime()
	})
}

// cutBeforeGrant returns the cut that keeps the first rival from the lease until some time. Its requests are refused,
// so none arrives afterwards.
func (e *trialRunner) cutBeforeGrant(until clock.Duration) network.Cut {
	cut := target.Isolation(&e.sc, e.rivals[0], 0, until, nil)
	cut.Refuse = true
	return cut
}

// hasDisplacedHolder reports whether a rival that started before the cut has kept the holder from its cut point, in the
// run of the last trial. That holder may still work at the same tick, but under another lease than the measured one.
func (e *trialRunner) hasDisplacedHolder(t trial) bool {
	if !e.alone || len(t.delays) > 0 || t.rival.starts[0] >= e.cut() {
		return false
	}
	isAtCutPoint := func(q request) bool { return q.answered >= e.lastAnswered-e.grantTime() }
	return !slices.ContainsFunc(answeredRequests(e.lastRun, e.holder, e.reachableHosts, e.cut()), isAtCutPoint)
}
