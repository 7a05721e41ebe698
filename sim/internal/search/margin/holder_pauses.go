package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome/target"
)

// A holder whose work takes 2 s never comes near its deadline of 9 s, so an ordinary run doesn't show when it would stop.
// This file pauses the holder, to push its work against that deadline. With a pause just after the grant:
//
//	20 s   the holder wakes, sees that its lease is over, and doesn't work. So a check of the deadline follows this place
//	7 s    it works from 7 s to 9 s
//	8.9 s  it works from 8.9 s, and still stops at 9 s
//
// A bisection finds the longest pause after which the holder works. Only a pause before a check of the deadline counts.
// After a pause of 20 s that follows the last check, any holder works at 20 s, and no code can prevent that.

// pauseHolder tries a pause at each place that may come before a check of the deadline.
func (e holderSearch) pauseHolder(exit *holderExit, undelayed trialResult) {
	checksEarlier := false // the last pause came after the holder's last check
	for i, pause := range e.pauses(undelayed) {
		// Once a deadline is seen, only the places from the holder's last check to its work may still lead to a later exit.
		isRightBeforeWork := i < 2 && !pause.movesCut
		if exit.hasDeadline && !isRightBeforeWork && !checksEarlier {
			continue
		}
		outlasted := e.tryPause(exit, undelayed, pause)
		checksEarlier = e.sectionCall(undelayed) != nil && outlasted.entersAfterPause() && outlasted.worksAsLongAs(undelayed)
	}
	if e.hasTicker && exit.hasDeadline && !e.isRenewal() {
		e.pauseAtLastCheck(exit, undelayed)
	}
	if exit.hasDeadline || e.settings.LongestPause == 0 || e.sectionCall(undelayed) == nil {
		return
	}

	// A holder that looks at its context only once may wake at 20 s just before the timer of that context fires, and so show
	// no deadline. After this pause the timer fires first.
	if groups := e.groups(); len(groups) > 0 {
		last := groups[0][len(groups[0])-1]
		e.tryPause(exit, undelayed, holderDelay{kind: pauseBeforeCheck, calls: []target.Target{last.Target}, at: last.answered})
	}
}

// pauses returns the places for a pause, the latest first. For a holder that gets its reply at 1 ms and enters its section
// at 100 ms, they are: just inside the section, just after the cut, and as it reads the reply.
func (e holderSearch) pauses(undelayed trialResult) (list []holderDelay) {
	if e.settings.LongestPause == 0 {
		return nil
	}
	section := e.sectionCall(undelayed)
	onlyEnters := section != nil && !undelayed.writes()
	if onlyEnters {
		list = append(list, holderDelay{kind: pauseAfterReply, calls: []target.Target{*section}, at: section.SentAt()})
	}
	if entersAtOnce := onlyEnters && section.SentAt() <= e.cut()+instant; !entersAtOnce {
		// By then the holder has done what follows the reply at once, also if a delay of that is a latency off.
		list = append(list, holderDelay{kind: pauseAtCut, at: e.cut() + e.connectTime()})
	}
	if isOpenAtCut := section == nil && !undelayed.writes(); isOpenAtCut && e.isRenewal() {
		return list // a section that is open goes on whatever the reply
	}
	for _, group := range e.groups() {
		for _, q := range slices.Backward(group) {
			if q.answered < e.firstSent {
				return list
			}
			pause := holderDelay{kind: pauseAfterReply, calls: []target.Target{q.Target}, at: q.answered}
			pause.movesCut = q.answered < e.lastAnswered
			list = append(list, pause)
			if event.IsOfLock(q.Name) { // a lock checks its deadline before it returns
				pause.kind, pause.at = pauseInFlight, q.SentAt()
				list = append(list, pause)
			}
		}
	}
	return list
}

// sectionCall returns the first call with which the holder enters its section after the cut point, or nil. A rival that
// starts early may save the holder a round trip, as by loading a script, so a trial may have it a little before the baseline.
func (e holderSearch) sectionCall(undelayed trialResult) *target.Target {
	if !e.work.IsSection || undelayed.enteredAt < e.lastAnswered-e.connectTime() {
		return nil
	}
	return e.entered
}

// tryPause finds the longest pause at one place after which the holder still works.
//
// It first runs a pause of 20 s, which outlasts the lease, and returns that trial. A holder that then does its 2 s of work
// had no check to come, so the place shows nothing. A holder that stays for only 40 ms needs that time to wind down after
// any pause, so only a longer stay counts as work. The bisection then finds that the holder works after a pause until
// 8.96 s, and no longer.
func (e holderSearch) tryPause(exit *holderExit, undelayed trialResult, pause holderDelay) (outlasted trialResult) {
	base := undelayed.trial
	if !pause.movesCut { // the rival has no part in this
		base.rival = unmovedRivals
	}
	longest := min(e.horizon()-pause.at, e.settings.LongestPause)
	outlasted = e.runTrial("see whether the holder still works after a pause that outlasts the lease", base.with(pause, longest))
	pause.precedesCheck = outlasted.ran && e.lastRun.PanickedAt() == 0
	pause.windDown = span{outlasted.resumed, max(outlasted.resumed, outlasted.leftAt)}
	if undelayed.writes() { // a section around the writes may end at any time, which a pause excuses
		pause.windDown.until = pause.windDown.from + 2*e.scale
	}
	hadEntered := !undelayed.writes() && 0 < outlasted.enteredAt && outlasted.enteredAt < outlasted.resumed
	atRequest := len(pause.calls) > 0 && event.IsRequest(&pause.calls[0].Call)
	isBesideWork := atRequest && hadEntered // the work has not waited for that request
	if wasPaused := outlasted.resumed > 0; !wasPaused || isBesideWork || !e.stopsWork(pause, outlasted, undelayed) {
		return outlasted
	}

	found := e.longestPause(*exit, undelayed, base, pause, longest)
	isInside := pause.kind == pauseAtCut && hadEntered
	if isInside && found.stayed > e.repeatedAt(found.resumed, pause.windDown)+e.smallDelay() {
		// Work that polls its context every 40 ms may take one more step after any pause, if it wakes before the timer of that
		// context. The pause of 20 s need not have shown that step, so the bisection is repeated with it as the wind-down.
		pause.windDown = span{found.resumed, found.resumed + found.stayed}
		if polled := e.longestPause(*exit, undelayed, base, pause, longest); polled.resumed > 0 {
			found = polled
		}
	}

	// Take a job of 15 s whose heartbeat needs 2 s to notice a lost lease. After the pause of 20 s the job is over, so the
	// holder has seemed to need no wind-down, and its 2 s after each shorter pause have looked like work. That needs a cut
	// that stops the work early. Otherwise a later exit is real, as that of work which polls its deadline.
	onlyFinishes := isInside && e.isStoppedByCut(undelayed) && found.exit.leftAt > exit.leftAt && e.isEndOfWork(found.exit.leftAt, undelayed)
	if !onlyFinishes {
		*exit = found.exit
	}
	if e.showsDeadline(pause, found.resumed, undelayed) {
		exit.hasDeadline, e.deadline = true, found.resumed-e.cut()
	}
	return outlasted
}

// stopsWork reports whether the pause that outlasts the lease has prevented some of the holder's work. A holder that winds
// down for 2 s, and would have worked for 2 s anyway, has not stopped for its lease.
func (e holderSearch) stopsWork(pause holderDelay, outlasted, undelayed trialResult) bool {
	if undelayed.writes() {
		return undelayed.lastWrite > pause.at && outlasted.lastWrite < outlasted.resumed
	}
	return undelayed.leftAt-pause.at > e.repeatedAt(pause.at, pause.windDown)+instant && !outlasted.isStillInside
}

// A pauseLimit is what a bisection over the length of a pause has found.
type pauseLimit struct {
	resumed clock.Duration // when the longest pause ends after which the holder works; 0: it works after none
	stayed  clock.Duration // for how long the holder stays in its section after that pause
	exit    holderExit     // the latest exit of this bisection, or else the one that it began with
}

// longestPause is the bisection of tryPause. It first tries the deadline of an earlier cut point: if that came 9 s after its
// cut, and this cut is at 3 s, the first pauses end near 12 s.
func (e holderSearch) longestPause(
	exit holderExit, undelayed trialResult, base trial, pause holderDelay, longest clock.Duration,
) pauseLimit {
	found := pauseLimit{exit: exit}
	windDown := min(e.repeatedAt(pause.at, pause.windDown), undelayed.leftAt-undelayed.lastWrite)
	guesses := []clock.Duration{undelayed.holderExits() - windDown - pause.at}
	if e.deadline > 0 {
		guesses = slices.Insert(guesses, 0, e.cut()+e.deadline-pause.at)
	}
	e.bisect(e.settings.ShortestPause, longest, guesses, func(by clock.Duration) (bool, clock.Duration) {
		result := e.runTrial("bisect for the longest pause after which the holder works", base.with(pause, by))
		hasSameLease := !pause.movesCut || e.getsIn(result, undelayed)
		if works := result.holderExits() > 0 && result.holderExits() >= result.resumed; !works || !hasSameLease {
			return true, never
		}
		if result.resumed > found.resumed {
			found.resumed, found.stayed = result.resumed, result.stayedAfterPause
		}
		if result.holderExits() > found.exit.holderExits()+e.precision() {
			result.rival, result.rivalEnters = undelayed.rival, undelayed.rivalEnters
			found.exit.trialResult = result
		}
		return false, never
	})
	return found
}

// showsDeadline reports whether it is a deadline that keeps the holder from working after a pause beyond some time.
func (e holderSearch) showsDeadline(pause holderDelay, limit clock.Duration, undelayed trialResult) bool {
	if limit == 0 {
		return false
	}

	// A pause in the middle of a job of 5 s also stops mattering at 5 s, when the job is done.
	isOpenAtCut := pause.kind == pauseAtCut && !undelayed.writes() && undelayed.enteredAt < e.lastAnswered
	if isOpenAtCut && e.isEndOfWork(undelayed.leftAt, undelayed) {
		return false
	}

	// A limit of 2 s under a lease of 10 s is more likely the timeout of a request that follows the pause.
	mayBeTimeout := pause.movesCut && 2*(limit-e.cut()) < undelayed.rivalEnters-e.cut()
	return !mayBeTimeout
}

// isStoppedByCut reports whether the holder leaves its section earlier than it does in the baseline.
func (e holderSearch) isStoppedByCut(undelayed trialResult) bool {
	return undelayed.leftAt < e.nextEnd(e.cut())-e.smallDelay()
}

// isEndOfWork reports whether a holder that leaves its section at some time does so because its work is done. That is no
// evidence of a deadline. A job of 25 s ends at 25 s, with the cut or without it. A leader that works until the deadline
// of its last renewal does so too, but it leaves 2 ms later if it renews 2 ms later.
func (e holderSearch) isEndOfWork(leftAt clock.Duration, undelayed trialResult) bool {
	end := e.nextEnd(e.cut())
	if leftAt < end-e.smallDelay() {
		return false
	}
	before := holderDelay{kind: pauseAtCut, at: e.firstSent - e.connectTime(), movesCut: true}
	t := undelayed.with(before, max(e.smallDelay()+e.connectTime(), e.settings.ShortestPause))
	t.rival = unmovedRivals
	switch {
	case !e.isStoppedByCut(undelayed):
		end = undelayed.leftAt
	case before.at <= e.workBegins:
		return true // that pause would move all of the work, and a pause at the entry has shown any deadline already
	default:
		t = e.withCutAt(t, end-e.smallDelay()) // so that the holder gets as far
	}
	result := e.runTrial("see whether the end of the section follows the renewal", t)
	return result.leftAt <= end+e.smallDelay()/2
}
