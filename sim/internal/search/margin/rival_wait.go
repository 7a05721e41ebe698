package margin

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/scenario"
)

// This file examines a rival's wait between its grant and its work. Take a leader that campaigns in one goroutine, and does
// its job on a ticker in another. Its wait for the next tick is no margin, because in production the tick may come at once.
// So the rival starts earlier, which moves its timers, and its request for the lease is held back by as much. A wait that
// begins with the grant, such as a sleep, does not move, and stays in the margin.

// A burst is what one goroutine of a rival sends without a break.
type burst struct {
	first        request
	lastAnswered clock.Duration
}

// skipRivalsWait removes as much of the wait as it can, and notes when the rest begins. Base is the earliest rival that
// has neither a pause nor a delay.
func (e rivalSearch) skipRivalsWait(best *rivalEntry, base trialResult) {
	asksByItself := e.alone && !e.isOnRequest() && best.due == 0 // and not for a user, or on a schedule
	isMovedByStart := asksByItself && base.rival.starts[0] != never && base.rivalClient == e.rivals[0]
	if !isMovedByStart {
		base = best.trialResult
	}
	bursts := e.lastBursts(base)
	if len(bursts) == 0 {
		return
	}
	best.waitsFrom = bursts[0].lastAnswered
	hasNoWait := len(bursts) == 1 && base.rivalEnters-best.waitsFrom <= e.grantTime()
	if !isMovedByStart || hasNoWait {
		return
	}
	for _, b := range bursts {
		delaying := e.delayingGrant(base.trial, b.first)
		s := e.runTrial("see whether the rival gets its lease by this request", delaying(e.smallDelay()))
		if !e.getsIn(s, base) { // another request has come too early
			continue
		}
		best.waitsFrom, best.isWaitTried = b.lastAnswered, true
		e.hasTicker = s.rivalEnters < base.rivalEnters-e.smallDelay()/2
		if e.hasTicker {
			e.bisectWait(best, base, delaying, e.smallDelay())
			e.pauseBeforeGrant(best, base, b.first)
		}
		return
	}
}

// lastBursts returns the last bursts of a rival before its work, the latest first. A burst from the same lines as a
// later one goes to the end. It is mostly a heartbeat, but it may be the grant if one helper sends all requests.
func (e rivalSearch) lastBursts(s trialResult) []burst {
	const most = 4 // each costs a trial. With more between the grant and the work, the wait counts from the last request
	if !e.runTrial("list the requests of the rival", s.trial).ran {
		return nil
	}
	var distinct, repeated []burst
	requests := answeredRequests(e.lastRun, s.rivalClient, e.reachableHosts, s.rivalEnters)
	for _, b := range burstsOf(requests, e.connectTime()) {
		repeatsIt := func(later burst) bool { return later.first.id.ByStack() == b.first.id.ByStack() }
		if slices.ContainsFunc(distinct, repeatsIt) {
			repeated = append(repeated, b)
		} else {
			distinct = append(distinct, b)
		}
	}
	bursts := append(distinct, repeated...)
	return bursts[:min(len(bursts), most)]
}

// burstsOf groups requests into bursts, the latest first. Goroutines with the same function can be told apart only if
// they have requests to one machine in flight together.
func burstsOf(requests []request, longestBreak clock.Duration) (all []burst) {
	latest := map[uint64]int{} // by goroutine
	for _, q := range requests {
		i, isKnown := latest[q.goroutine]
		goesOn := isKnown && q.SentAt() <= all[i].lastAnswered+longestBreak
		isBeside := goesOn && q.callee >= 0 && q.callee == all[i].first.callee && q.SentAt() < all[i].lastAnswered
		if !goesOn || isBeside {
			i, all = len(all), append(all, burst{first: q})
		}
		all[i].lastAnswered, latest[q.goroutine] = q.answered, i
	}
	slices.SortStableFunc(all, func(a, b burst) int { return cmp.Compare(b.lastAnswered, a.lastAnswered) })
	return all
}

// A trialBy returns the trial in which the first rival starts earlier by some time, and gets its lease no earlier.
type trialBy func(by clock.Duration) trial

// delayingGrant holds a request back in the network.
func (e rivalSearch) delayingGrant(base trial, q request) trialBy {
	return func(by clock.Duration) trial {
		t := base
		t.rival.starts[0] = max(0, base.rival.starts[0]-by)
		t.rival.late = q.Aim(fault.LateRequest, by+e.connectTime()/4) // a delay takes the place of the latency
		t.rival.late.From = max(0, q.SentAt()-by-e.connectTime())
		return t
	}
}

// pausingBefore holds a request back by a pause, which ends when the request is sent in the base.
func (e rivalSearch) pausingBefore(base trial, sent clock.Duration) trialBy {
	return func(by clock.Duration) trial {
		t := starting(base, 0)(max(0, base.rival.starts[0]-by))
		return e.waking(t, e.rivals[0], max(0, sent-by-e.connectTime()))(sent)
	}
}

// pauseBeforeGrant removes the wait that is left because the request has a timeout. The pause must begin before that timeout
// does, and after the rival has set its timers. So a rival that asks at its start gets the lease in its second attempt.
func (e rivalSearch) pauseBeforeGrant(best *rivalEntry, base trialResult, q request) {
	if best.wait() <= e.grantTime() || e.settings.LongestPause == 0 {
		return
	}
	if starts := base.rival.starts[0]; q.SentAt()-starts <= e.grantTime() {
		again := e.secondAttempt(starting(base.trial, 0)(starts-e.smallDelay()), q)
		if again == never {
			return
		}
		slack := e.smallDelay() / 2 // a server rounds the end of a request that blocks, which may bring the attempt forward
		earlier := starting(base.trial, 0)(max(0, starts-e.smallDelay()-(again-q.SentAt())+slack))
		base = e.runTrial("let the rival get the lease in its second attempt", earlier)
	}
	if base.rivalEnters != never {
		shortest := max(base.rivalEnters-best.rivalEnters+e.smallDelay(), e.settings.ShortestPause)
		e.bisectWait(best, base, e.pausingBefore(base.trial, q.SentAt()), shortest)
	}
}

// secondAttempt returns when the first rival of a trial repeats a request that it has made too early, or never.
func (e rivalSearch) secondAttempt(t trial, q request) clock.Duration {
	if !e.runTrial("see when the rival asks again", t).ran {
		return never
	}
	for n, c := range e.lastRun.History.Calls {
		isLater := c.Client == q.Client && clock.Duration(c.At) > q.SentAt()+e.grantTime()
		if isLater && e.lastRun.IDOf(n).ByStack() == q.id.ByStack() {
			return clock.Duration(c.At)
		}
	}
	return never
}

// bisectWait bisects for the most by which the work of a rival follows its earlier start.
func (e rivalSearch) bisectWait(best *rivalEntry, base trialResult, earlier trialBy, shortest clock.Duration) {
	wait := base.rivalEnters - best.waitsFrom - e.precision()
	e.bisect(shortest, wait, []clock.Duration{shortest, wait}, func(by clock.Duration) (bool, clock.Duration) {
		s := e.runTrial("bisect for the longest wait that the rival can skip", earlier(by))
		disturbsHolder := s.holderExits() < base.holderExits()-e.smallDelay()
		if disturbsHolder || s.rivalEnters > base.rivalEnters-by+e.precision() {
			return true, never
		}
		if s.rival.pause.For == 0 && s.rivalEnters < best.unpaused.rivalEnters {
			best.unpaused = s
		}
		if s.rivalEnters < best.rivalEnters {
			best.trialResult, best.trialAt, best.at = s, shifting(s.trial), s.rival.starts[0]
		}
		return false, never
	})
}

// shifting moves the first rival by its start, together with its delay and its pause.
func shifting(from trial) trialAt {
	return func(at clock.Duration) trial {
		t, by := from, at-from.rival.starts[0]
		t.rival.starts[0] = at
		t.rival.late.From = max(0, t.rival.late.From+by)
		if t.rival.pause != (scenario.Fault{}) {
			t.rival.pause.At += by
		}
		return t
	}
}

// wait returns for how long the rival waits before its work, although it has the lease.
func (r *rivalEntry) wait() clock.Duration {
	if r.waitsFrom == 0 {
		return 0
	}
	return max(0, r.rivalEnters-r.waitsFrom)
}

// noteWait writes the rival's wait into a margin, unless it is too short to tell from the time that a grant takes.
func (r *cutResult) noteWait(m *searchplan.Margin) {
	m.RivalWait, m.MayWaitLess = 0, false
	if wait := r.entry.wait(); wait > r.grantTime() {
		m.RivalWait, m.MayWaitLess = wait, !r.entry.isWaitTried
	}
}
