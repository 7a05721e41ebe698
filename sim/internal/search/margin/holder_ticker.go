package margin

import "driftlock/clock"

// This file delays a holder whose work waits for a ticker of its own. A late reply moves the deadline of such a holder
// by the length of the delay, but its work by whole periods of the ticker.

// mayHaveTicker reports whether the holder waits before its work, and no trial has shown whether that is a sleep.
func (r *cutResult) mayHaveTicker() bool {
	return r.alone && !r.entry.isWaitTried && r.workBegins-r.cut() > r.grantTime()
}

// pauseAtLastCheck tries the pause that begins right before the holder's last check of its deadline. After an earlier
// pause, the holder may wait for its next tick. Of two pauses that lead to equally late work it prefers this one, which
// followTick can move.
func (e holderSearch) pauseAtLastCheck(best *holderExit, undelayed trialResult) {
	at := e.lastCheck()
	if e.awaitsTickAfter(at) { // such a check does not move with the tick
		return
	}
	found := holderExit{trialResult: undelayed}
	e.tryPause(&found, undelayed, holderDelay{kind: pauseAtCut, at: at, isAtLastCheck: true})
	later := found.holderExits() - best.holderExits()
	pausesBeforeWork := best.pause() != nil && best.pause().at < e.workBegins
	if later > e.precision() || pausesBeforeWork && later >= -e.precision() {
		best.trialResult = found.trialResult
	}
}

// lastCheck returns the latest time before the holder's work at which a long pause prevents that work.
func (e holderSearch) lastCheck() clock.Duration {
	atWork := max(e.cut(), e.workBegins-e.connectTime())
	if e.checksAfter(atWork) {
		return atWork
	}
	latest := e.cut()
	e.bisect(e.cut(), atWork, nil, func(at clock.Duration) (bool, clock.Duration) {
		checks := e.checksAfter(at)
		if checks {
			latest = at
		}
		return !checks, never
	})
	return max(e.cut(), latest-e.connectTime())
}

// checksAfter reports whether the holder still checks its deadline after some time.
func (e holderSearch) checksAfter(at clock.Duration) bool {
	longest := min(e.horizon()-at, e.settings.LongestPause)
	s := e.runTrial("see whether a check of the deadline is still to come", pausingHolder(at, longest))
	return s.holderExits() < s.resumed
}

// awaitsTickAfter reports whether the holder waits for a tick between its last check and its work. Then a short pause at
// that check moves the work by a whole period, or not at all.
func (e holderSearch) awaitsTickAfter(check clock.Duration) bool {
	if e.workBegins-check <= e.connectTime() {
		return false
	}
	by := max(2*e.smallDelay()+e.connectTime(), e.settings.ShortestPause)
	s := e.runTrial("see whether the work follows the last check", pausingHolder(check, by))
	moved := s.holderBegins - e.workBegins
	return moved < e.smallDelay() || moved > by+e.smallDelay()
}

// pausingHolder returns the trial that has only a pause of the holder.
func pausingHolder(at, by clock.Duration) trial {
	return trial{rival: unmovedRivals}.with(holderDelay{kind: pauseAtCut, at: at}, by)
}

// followTick moves the beginning of a trial's pause by as much as the delays have moved the holder's work. The end of
// the pause stays, because the deadline decides that.
func (e holderSearch) followTick(t trial) trial {
	p := t.pause()
	if p == nil || e.isRenewal() {
		return t
	}
	if p.at < e.workBegins && !p.isAtLastCheck {
		return t
	}
	unpaused := t.unpaused()
	unpaused.rival = unmovedRivals
	begins := e.runTrial("see at which tick the delayed holder begins", unpaused).holderBegins
	if begins == never {
		return t
	}
	if p.kind == pauseAtCut {
		begins -= max(e.workBegins-p.at, e.connectTime())
	}
	withoutTicker := p.at + t.workMovedBy()
	return t.withEarlierPause(withoutTicker-begins, e.settings.ShortestPause)
}
