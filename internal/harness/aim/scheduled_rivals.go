package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/fault"
)

// This file moves a rival that asks on a schedule of its wall clock, as a cron job does. Take a job that is due each minute,
// with a lease of 30 s from 60 s on. A rival asks at 120 s whenever it starts, and its wait would count as margin. But a rival
// that is paused just before 60 s has an overdue timer, and asks when it wakes.

// wakeScheduledRival bisects for the end of such a pause, if the first rival asks on a schedule.
func (e *edge) wakeScheduledRival(best *arrival, natural trial, guesses []clock.Duration) {
	starts := max(0, e.lastAttempt()-e.scale)
	due := e.dueOnSchedule(natural, starts)
	if due == never {
		return
	}
	best.due = due
	early := starting(natural, 0)(starts)
	early.rival.isOverdue = true
	from := due - e.settling()
	waking := e.waking(early, e.rivals[0], from)
	low := max(e.cut(), from+max(1, e.settings.ShortestPause))
	late := min(best.begins, e.beyond(), from+e.settings.LongestPause)
	if low > late {
		return
	}
	e.turn(best, waking, low, late, e.lag(waking, late), guesses)
	if best.isAtEdge {
		return
	}
	// A request that blocks is never refused. The lease is what holds it back, if an earlier one gets in at the same time.
	grant, _ := e.grant()
	sooner := best.begins - (e.begin - grant.began) - 4*e.soon()
	if low <= sooner && sooner <= late {
		asksAtOnce := e.firstAttempt(waking(sooner)) <= sooner+e.soon()
		best.isAtEdge = asksAtOnce && e.sight(waking(sooner)).begins <= best.begins+e.nudge()
	}
}

// punctualRivals returns the trials in which a rival on a schedule asks at the end of the lease without a pause, which would excuse
// an overlap. Its wall clock is set back so that it is due then, or its last request before that is late.
func (r *measured) punctualRivals(natural trial) []trial {
	if r.first.due == 0 {
		return nil
	}
	grant, _ := r.grant()
	asks := r.first.begins - (r.begin - grant.began) + r.nudge()
	natural = starting(natural, 0)(r.cut())
	trials := r.lateRivals(natural, r.first.begins+r.precision())
	rate := r.sc.Clients[r.rivals[0]].Clock.Rate
	if late := asks - r.first.due; 0 < late && late <= outlastingTTLs*r.scale && r.settings.Allows(fault.Step) {
		natural.rival.setBack = clock.Duration(rate.Elapsed(int64(late)))
		trials = append(trials, natural)
	}
	return trials
}

// dueOnSchedule returns when a rival that starts at some time first asks for the lease. It returns never if a later start puts
// that off, because the rival then has no schedule.
func (e *edge) dueOnSchedule(natural trial, starts clock.Duration) clock.Duration {
	due := e.firstAttempt(starting(natural, 0)(starts))
	if due == never || due <= starts+e.soon() {
		return never
	}
	if again := e.firstAttempt(starting(natural, 0)((starts + due) / 2)); again > due+e.nudge() {
		return never
	}
	return due
}

// grantRequests returns the requests with which the holder has got its first lease.
func (st *stage) grantRequests() []request {
	grant, _ := st.grant() // a stage without one has no edge
	return slices.DeleteFunc(slices.Clone(st.before(grant.at)), func(q request) bool { return q.at() < grant.began })
}

// lastAttempt returns when the holder has last asked for a lease before the cut.
func (e *edge) lastAttempt() (at clock.Duration) {
	first := e.grantRequests()[0]
	for _, q := range e.before(e.at) {
		if q.id.byStack() == first.id.byStack() {
			at = q.at()
		}
	}
	return at
}

// firstAttempt returns when the first rival of a trial first asks as the holder did, or never. A rival with another role asks
// from other lines, but for the same key.
func (e *edge) firstAttempt(t trial) clock.Duration {
	if !e.sight(t).made {
		return never
	}
	asked, forSameKey := e.grantRequests(), never
	for n, c := range e.run.History.Calls {
		hasKey := func(q request) bool { return q.Key != "" && q.Key == c.Key }
		switch {
		case c.Client != e.rivals[0]:
		case e.run.idOf(n).byStack() == asked[0].id.byStack():
			return clock.Duration(c.At)
		case slices.ContainsFunc(asked, hasKey):
			forSameKey = min(forSameKey, clock.Duration(c.At))
		}
	}
	return forSameKey
}
