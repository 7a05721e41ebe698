package margin

import (
	"driftlock/clock"
)

// This file saves runs. A measurement of one cut point takes about a hundred trials, and a job makes many requests. So a
// few trials first compare a later cut point with one that has been measured. Take a key of 10 s that is renewed every 3 s:
//
//	the cut follows          the rival enters   the holder exits
//	the grant at 0 s         10 s               9 s     this is measured
//	a query at 1 s           10 s               9 s     changesNothing reports true
//	the renewal at 3 s       13 s               12 s    this is measured
//	the renewal at 6 s       16 s               15 s    repeatsAt reports true, because both are 3 s later

// changesNothing reports whether holder and rival behave as before if the cut comes after a later cut point.
func (r *cutResult) changesNothing(a cutPoint) bool {
	e := *r.trialRunner
	e.cutPoint = a
	s := e.runTrial("see whether this request moves the lease at all", r.entry.trial)
	if !s.ran || !e.getsIn(s, r.entry.trialResult) || r.entry.trialAt == nil {
		return false
	}
	latest, moved := s.holderExits(), s.holderExits()-r.entry.holderExits()
	if max(moved, -moved) >= e.smallDelay()/2 {
		return false
	}
	earlyRival := r.entry.trialAt(r.entry.at - e.smallDelay())
	earlier := e.runTrial("see whether this request has shortened the lease", earlyRival)
	if earlier.rivalEnters <= r.entry.rivalEnters-e.smallDelay()/2 || r.canWorkLaterAt(&e, 0) {
		return false
	}
	delayed := trial{rival: unmovedRivals}.with(e.lateReply(e.groups()[0]), min(e.sc.Lock.TTL, e.scale)/20)
	late := e.runTrial("see whether a late reply to this request moves the deadline", delayed)
	return late.holderExits() < latest+e.smallDelay()/2
}

// repeatsAt reports whether a later cut point gives the holder no more time than this one, and the rival no less.
func (r *cutResult) repeatsAt(a cutPoint) bool {
	e := *r.trialRunner
	e.cutPoint = a
	if !e.alone || r.entry.trialAt == nil {
		return false
	}
	by := a.lastAnswered - r.lastAnswered
	t := r.entry.trialAt(r.entry.at - e.smallDelay())
	t.rival = t.rival.later(by)
	s := e.runTrial("see whether a later renewal is like the first", t)
	stops := r.stopsAt - r.exit.byLateReplies + by
	sameWork := s.holderExits() <= stops+e.smallDelay()/2 && (s.lastWrite > 0) == (r.entry.lastWrite > 0)
	return s.ran && sameWork && s.rivalEnters > r.entry.rivalEnters+by-e.smallDelay()/2 && !r.canWorkLaterAt(&e, by)
}

// canWorkLaterAt reports whether a holder that is cut off at another cut point can work later than at this one, by
// more than some time. Short work does not reach its deadline without a pause.
func (r *cutResult) canWorkLaterAt(e *trialRunner, later clock.Duration) bool {
	by := r.stopsAt + later + e.smallDelay() - e.cut()
	if r.stopsAt == r.entry.holderExits() || by < max(1, e.settings.ShortestPause) || by > e.settings.LongestPause {
		return false
	}
	paused := pausingHolder(e.cut(), by)
	s := e.runTrial("see whether a paused holder works later than at the earlier cut point", paused)
	return s.lastWrite >= s.resumed || s.enteredAt >= s.resumed
}
