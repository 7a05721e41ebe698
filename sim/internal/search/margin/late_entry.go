package margin

import (
	"driftlock/clock"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome/target"
)

// This file tells a deadline from what only looks like one. Take code that gets the lease, sleeps for 100 ms, and works for
// 2 s. A pause during that sleep uses it up, and a pause during the work ends the work, so each pause seems to meet a limit.
// But a pause before the sleep begins moves all of it, until the holder enters its section after the rival.

// entersAfterRival reports whether a holder does all its work after the rival has begun, if it is paused for that long.
// Grant is the earliest group of requests whose late reply does not move the lease.
//
// It takes two pauses to show that. One comes as the holder reads the reply to its grant. The other comes just after, because
// a holder that counts from the reply and allows for its timeout has a deadline, although the first pause moves that.
func (e holderSearch) entersAfterRival(undelayed trialResult, grant []request) bool {
	if e.sectionCall(undelayed) == nil || undelayed.writes() || len(grant) == 0 {
		return false
	}
	q := grant[0]
	movesCut := q.answered < e.lastAnswered
	atReply := holderDelay{kind: pauseBeforeCheck, calls: []target.Target{q.Target}, at: q.answered, movesCut: movesCut}
	if event.IsOfLock(q.Name) { // a lock checks its deadline before it returns
		atReply.kind, atReply.at = pauseInFlight, q.SentAt()
	}
	afterReply := holderDelay{kind: pauseAtCut, at: q.answered + e.connectTime(), movesCut: movesCut}
	return e.worksBesideRival(undelayed, atReply, undelayed.rivalEnters-e.workBegins) &&
		e.worksBesideRival(undelayed, afterReply, undelayed.rivalEnters-afterReply.at)
}

// worksBesideRival reports whether the holder works after the rival has begun, and for as long as without the pause. Work
// that ends sooner has looked at its deadline inside the section.
func (e holderSearch) worksBesideRival(undelayed trialResult, pause holderDelay, by clock.Duration) bool {
	s := e.runTrial("see whether the holder enters after the rival", undelayed.with(pause, by+e.smallDelay()))
	return s.holderExits() > s.rivalEnters && s.worksAsLongAs(undelayed)
}

// worksAsLongAs reports whether a holder stays in its section after its pause for about as long as in a trial without one.
func (s trialResult) worksAsLongAs(undelayed trialResult) bool {
	worked, usual := s.leftAt-max(s.enteredAt, s.resumed), undelayed.leftAt-undelayed.enteredAt
	return 10*worked >= 9*usual
}

// entersAfterPause reports whether the holder was paused, and has entered its section since.
func (s trialResult) entersAfterPause() bool { return 0 < s.resumed && s.resumed <= s.enteredAt }
