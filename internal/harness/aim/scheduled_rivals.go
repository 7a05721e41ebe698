package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/fault"
)

// This file moves a rival that asks on a schedule of its wall clock, as a cron job does. Take a job that is due each minute,
// with a lease of 30 s from 60 s on. A rival asks at 120 s whenever it starts, and its wait would count as margin. But a rival
// that is paused just before 60 s has an overdue timer, and asks when it wakes.

// wakeScheduledRival turns that knob, if the first rival asks on a schedule.
func (e *edge) wakeScheduledRival(best *arrival, natural trial, guesses []clock.Duration) {
	due, isScheduled := e.scheduledAt(natural)
	if !isScheduled {
		return
	}
	best.due = due
	early := starting(natural, 0)(0)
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

// scheduledAt returns when a rival that starts with the run first asks for the lease. It asks on a schedule if a later start
// does not put that off.
func (e *edge) scheduledAt(natural trial) (due clock.Duration, isScheduled bool) {
	due = e.firstAttempt(starting(natural, 0)(0))
	if due == never || due <= e.soon() {
		return 0, false
	}
	again := e.firstAttempt(starting(natural, 0)(due / 2))
	return due, again <= due+e.nudge()
}

// firstAttempt returns when the first rival of a trial first sends the request with which the holder has asked, or never.
func (e *edge) firstAttempt(t trial) clock.Duration {
	grant, _ := e.grant() // a stage without one has no edge
	i := slices.IndexFunc(e.requests, func(q request) bool { return q.at() == grant.began })
	if i < 0 || !e.sight(t).made {
		return never
	}
	for n, c := range e.run.History.Calls {
		if c.Client == e.rivals[0] && e.run.idOf(n).byStack() == e.requests[i].id.byStack() {
			return clock.Duration(c.At)
		}
	}
	return never
}
