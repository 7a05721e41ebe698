package margin

import (
	"slices"

	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome/target"
)

// This file follows a holder that sends a request again when it gives up on the reply. If the lease ends no later for
// that, each retry can be late too, and takes from the margin.

// delayRetries delays the replies to the retries of the request that the last delay of a trial hits.
func (e holderSearch) delayRetries(best *holderExit, q request) {
	const most = 4 // retries. Each costs a bisection, and with more the holder counts as having no deadline
	for n := 0; best.skipReason == searchplan.OK; n++ {
		retried, again, ok := e.retry(*best, q)
		if !ok {
			return
		}
		// Once the cut has moved, the retry has no time in the baseline.
		isMoved := slices.ContainsFunc(best.delays, func(h holderDelay) bool { return h.movesCut })
		if n == most || isMoved {
			best.skipReason = searchplan.NoDeadline
			return
		}
		was := best.holderExits()
		retried.rivalEnters = best.rivalEnters
		best.trialResult, best.isRetried = retried, true
		late := holderDelay{kind: lateReply, calls: []target.Target{again.Target}, at: again.answered}
		if e.tryDelay(best, late, e.smallDelay()) != takesMargin {
			best.skipReason = searchplan.NoDeadline
		}
		best.byLateReplies += best.holderExits() - was
		q = again
	}
}

// retry returns the trial in which the holder gives up on a late reply, and is cut off only after it has sent the request
// again. Ok is false unless the holder then works later, and the rival gets in no later.
func (e holderSearch) retry(best holderExit, q request) (_ trialResult, again request, ok bool) {
	t := best.trial
	t.delays = slices.Clone(t.delays)
	late := &t.delays[len(t.delays)-1]
	late.by += e.smallDelay()
	open := t.unpaused()
	open.cutLater, open.rival = e.scale, unmovedRivals
	if !e.runTrial("see whether the holder retries a late request", open).ran {
		return trialResult{}, request{}, false
	}
	from, _ := e.outage(t)
	for _, again := range answeredRequests(e.lastRun, e.holder, e.reachableHosts, from+e.scale) {
		if again.id.BySite() == q.id.BySite() && again.SentAt() >= q.SentAt()+late.by-2*e.smallDelay() {
			if e.isNextRound(q, again) {
				break
			}
			t.cutLater += max(0, again.answered+1-from)
			s := e.runTrial("see whether the retry moves only the deadline", t)
			return s, again, s.holderExits() > best.holderExits() && e.getsIn(s, best.trialResult)
		}
	}
	return trialResult{}, request{}, false
}

// isNextRound reports whether a request of the last trial only repeats q as a loop does. A job that renews every 2 s takes a
// reply that is 100 ms late, and sends its next renewal no sooner than in the baseline. That renewal is no retry.
func (e holderSearch) isNextRound(q, again request) bool {
	n := e.lastRun.Find(&q.Target)
	hasTakenReply := n >= 0 && e.lastRun.Notes.Call(n).GaveUp == 0
	return hasTakenReply && again.SentAt() >= e.nextLike(q)-e.smallDelay()
}
