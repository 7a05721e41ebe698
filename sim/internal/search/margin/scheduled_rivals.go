package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
)

// This file moves a rival that asks on a schedule of its wall clock, as a cron job does. Take a job that is due each
// minute, with a lease of 30 s from 60 s on. A rival asks at 120 s whenever it starts, and its wait would count as
// margin. But a rival that is paused just before 60 s has an overdue timer, and asks when it wakes.

// wakeScheduledRival bisects for the end of such a pause, if the first rival asks on a schedule.
func (e rivalSearch) wakeScheduledRival(best *rivalEntry, natural trial, guesses []clock.Duration) {
	offBeat := 4 * e.grantTime() // after a start at a round time, the rival's tickers would fire together with its schedule
	starts := max(0, e.lastAttempt()-e.scale) + offBeat
	due := e.dueOnSchedule(natural, starts)
	if due == never || e.isShownAtExpiry(best) {
		return
	}
	if due > e.justBeforeRequest(best) && e.hasFixedLag(natural, due+offBeat) {
		return // the request has waited for the end of the lease, as one does that follows a sleep for the key's TTL
	}
	best.due, best.isAtExpiry, best.isPrompt = due, false, false
	early := starting(natural, 0)(starts)
	early.rival.isOverdue = true
	from := due - e.connectTime()
	waking := e.waking(early, e.rivals[0], from)
	low := max(e.cut(), from+max(1, e.settings.ShortestPause))
	late := min(best.rivalEnters, e.horizon(), from+e.settings.LongestPause)
	if low > late {
		return
	}
	e.bisectRival(best, waking, low, late, e.lag(waking, late), guesses)
	sooner := e.justBeforeRequest(best)
	if sooner < low || late < sooner || !e.asksAt(waking, sooner) {
		best.isAtExpiry = false
		return
	}
	// A request that blocks is never refused. The lease is what holds it back, if an earlier one gets in at the same time.
	if !best.isAtExpiry {
		s := e.runTrial("see whether it is the lease that blocks the request", waking(sooner))
		best.isAtExpiry = s.rivalEnters <= best.rivalEnters+e.smallDelay()
	}
}

// isShownAtExpiry reports whether the usual bisections have moved a scheduled rival to the end of the lease. A scheduler
// that polls its clock begins later when it wakes a little earlier, which looks like a refusal although it has not asked.
func (e rivalSearch) isShownAtExpiry(best *rivalEntry) bool {
	return best.isAtExpiry && best.trialAt != nil && e.asksAt(best.trialAt, e.justBeforeRequest(best))
}

// hasFixedLag reports whether a rival needs about as long from its start to its work whenever it starts, once the lease
// is free.
func (e rivalSearch) hasFixedLag(natural trial, free clock.Duration) bool {
	first := starting(natural, 0)
	lag := e.lag(first, free)
	return lag != never && e.lag(first, free+lag/2) >= lag*3/4
}

// justBeforeRequest returns a time shortly before a rival has asked, if its grant takes as long as the holder's.
func (e rivalSearch) justBeforeRequest(rival *rivalEntry) clock.Duration {
	grant, _ := e.grant()
	return rival.rivalEnters - (e.workBegins - grant.firstSent) - 4*e.grantTime()
}

// asksAt reports whether moving the first rival makes it ask for the lease at some time.
func (e rivalSearch) asksAt(k trialAt, at clock.Duration) bool {
	return e.nextAttempt(k(at), at) <= at+e.grantTime()
}

// punctualRivals returns the trials in which a rival on a schedule asks at the end of the lease without a pause, which
// would excuse an overlap. Its wall clock is set back so that it is due then, or its last request before that is late.
func (r *cutResult) punctualRivals(natural trial) []trial {
	if r.entry.due == 0 {
		return nil
	}
	grant, _ := r.grant()
	asks := r.entry.rivalEnters - (r.workBegins - grant.firstSent) + r.smallDelay()
	natural = starting(natural, 0)(r.cut())
	trials := r.lateRivals(natural, r.entry.rivalEnters+r.precision())
	rate := r.sc.Clients[r.rivals[0]].Clock.Rate
	if late := asks - r.entry.due; 0 < late && late <= target.OutlastingTTLs*r.scale && r.settings.Allows(fault.Step) {
		natural.rival.setBack = clock.Duration(rate.Elapsed(int64(late)))
		trials = append(trials, natural)
	}
	return trials
}

// dueOnSchedule returns when a rival that starts at some time first asks for the lease. It returns never if a later start
// puts that off by about as much, because the rival then has no schedule. A scheduler that polls its clock is put off a
// little.
func (e rivalSearch) dueOnSchedule(natural trial, starts clock.Duration) clock.Duration {
	due := e.nextAttempt(starting(natural, 0)(starts), 0)
	if due == never || due <= starts+e.grantTime() {
		return never
	}
	delay := (due - starts) / 2
	if again := e.nextAttempt(starting(natural, 0)(starts+delay), 0); again > due+delay/2 {
		return never
	}
	return due
}

// grantRequests returns the requests with which the holder has got its first lease.
func (b *baseline) grantRequests() []request {
	grant, _ := b.grant() // without one, the list is empty
	isEarlier := func(q request) bool { return q.SentAt() < grant.firstSent }
	return slices.DeleteFunc(slices.Clone(b.answeredBy(grant.lastAnswered)), isEarlier)
}

// lastAttempt returns when the holder has last asked for a lease before the cut.
func (e rivalSearch) lastAttempt() (at clock.Duration) {
	first := e.grantRequests()[0]
	for _, q := range e.answeredBy(e.lastAnswered) {
		if q.id.ByStack() == first.id.ByStack() {
			at = q.SentAt()
		}
	}
	return at
}

// grantOfRival returns the requests with which the first rival has got its first lease in the run of a trial, if it has.
func (e rivalSearch) grantOfRival(run *outcome.Outcome, t trial) []request {
	_, othersStart := e.outage(t)
	begins := e.work.timesIn(run.History, e.holder, 0, othersStart).rivalEnters
	if begins == never {
		return nil
	}
	ofRival := baseline{sc: e.sc, workBegins: begins, requests: answeredRequests(run, e.rivals[0], e.reachableHosts, begins)}
	return ofRival.grantRequests()
}

// nextAttempt returns when the first rival of a trial next makes the request that leads to its work, or never. A rival
// that never gets in is taken to ask as the holder did: from the same lines, or else for the same key.
func (e rivalSearch) nextAttempt(t trial, from clock.Duration) clock.Duration {
	if !e.runTrial("see when the rival asks by itself", t).ran {
		return never
	}
	asked := e.grantOfRival(e.lastRun, t)
	if len(asked) == 0 {
		asked = e.grantRequests()
	}
	forSameKey := never
	for n, c := range e.lastRun.History.Calls {
		hasKey := func(q request) bool { return q.Key != "" && q.Key == c.Key }
		switch {
		case c.Client != e.rivals[0] || clock.Duration(c.At) < from:
		case e.lastRun.IDOf(n).ByStack() == asked[0].id.ByStack():
			return clock.Duration(c.At)
		case slices.ContainsFunc(asked, hasKey):
			forSameKey = min(forSameKey, clock.Duration(c.At))
		}
	}
	return forSameKey
}
