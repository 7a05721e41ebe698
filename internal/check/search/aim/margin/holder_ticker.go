package margin

// This file delays a holder whose work waits for a ticker of its own. A late reply moves the deadline of such a holder
// by the length of the delay, but its work by whole periods of the ticker.

// mayHaveTicker reports whether the holder waits before its work, and no trial has shown whether that is a sleep.
func (r *cutResult) mayHaveTicker() bool {
	return r.alone && !r.firstRival.isWaitTried && r.workBegins-r.cut() > r.grantTime()
}

// pauseBeforeTick returns the pause after which the holder's tick is overdue. After an earlier pause, the holder may
// wait for its next tick.
func (e *cutSearch) pauseBeforeTick() holderDelay {
	return holderDelay{kind: pauseAtCut, at: max(e.cut(), e.workBegins-e.connectTime())}
}

// followTick moves the beginning of a trial's pause to the tick at which the delayed holder begins its work. The end
// of the pause stays, because the deadline decides that.
func (e *cutSearch) followTick(t trial) trial {
	p := t.pause()
	if p == nil || e.isRenewal() {
		return t
	}
	mayMoveToWork := p.kind == pauseAtCut && e.checksAtWork // a pause after the last check would delay any holder
	if p.at < e.workBegins && !mayMoveToWork {
		return t
	}
	unpaused := t.unpaused()
	unpaused.rival = unmovedRivals
	begins := e.runTrial("see at which tick the delayed holder begins", unpaused).holderBegins
	if begins == never {
		return t
	}
	if p.kind == pauseAtCut {
		begins -= e.connectTime()
	}
	withoutTicker := p.at + t.workMovedBy()
	return t.withEarlierPause(withoutTicker-begins, e.settings.ShortestPause)
}
