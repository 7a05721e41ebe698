package aim

import "slices"

// This file follows a holder that sends a request again when it gives up on the reply. If the lease ends no later for that, each
// retry can be late too, and takes from the margin.

// delayRetries delays the replies to the retries of the request that the last hold of a departure delays.
func (e *edge) delayRetries(best *departure, q request) {
	const most = 4
	for n := 0; best.doubt == Done; n++ {
		retried, again, ok := e.retry(*best, q)
		if !ok {
			return
		}
		isMoved := slices.ContainsFunc(best.holds, func(h hold) bool { return h.moves }) // so the retry has no time in the stage
		if n == most || isMoved {
			best.doubt = NoDeadline
			return
		}
		was := best.last()
		retried.begins = best.begins
		best.sighting, best.isRetried = retried, true
		if e.delay(best, hold{kind: lateReply, calls: []Target{again.Target}, at: again.answered}, e.nudge()) != takesMargin {
			best.doubt = NoDeadline
		}
		best.tolerated += best.last() - was
		q = again
	}
}

// retry returns the trial in which the holder gives up on a late reply, and is cut off only after it has sent the request again.
// Ok is false unless the holder then works later, and the rival gets in no later.
func (e *edge) retry(best departure, q request) (_ sighting, again request, ok bool) {
	t := best.trial
	t.holds = slices.Clone(t.holds)
	late := &t.holds[len(t.holds)-1]
	late.by += e.nudge()
	open := t.unpaused()
	open.later, open.rival = e.scale, absent
	if !e.sight(open).made {
		return sighting{}, request{}, false
	}
	from, _ := e.outage(t)
	for _, again := range e.run.requests(e.holder, e.spared, from+e.scale) {
		if again.id.bySite() == q.id.bySite() && again.at() >= q.at()+late.by-2*e.nudge() {
			t.later += max(0, again.answered+1-from)
			s := e.sight(t)
			return s, again, s.last() > best.last() && e.getsIn(s, best.sighting)
		}
	}
	return sighting{}, request{}, false
}
