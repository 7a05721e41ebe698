package bubble

import (
	"time"

	"driftlock/internal/model/callsite"
	"driftlock/internal/model/rules"
	"driftlock/sim/machine"
)

// longTimer returns the wait above which the judge is told of a timer, because it may never fire. It is 0 if the run
// notes no lines.
func (d *core) longTimer() time.Duration {
	if r := d.w.Rules(); r.Notes == nil || r.Mode.NoLines || !rules.Recovery.In(&d.w.Scenario) {
		return 0
	}
	return time.Duration(d.w.Scenario.Until / 2)
}

// noteTimer tells the judge of a long timer that the caller sets.
func (d *core) noteTimer(wait time.Duration, isPending func() bool) {
	t := rules.Timer{Stack: callsite.Here(), Wait: wait, Due: machine.Later(d.driver.Now(), wait), IsPending: isPending}
	d.atRest(func() {
		if !d.w.History.Closed {
			d.w.Rules().Notes.AddTimer(t)
		}
	})
}

// SetsLongTimer implements scheduler.Process.
func (p process) SetsLongTimer(wait int64, timer interface{ IsPending() bool }) {
	p.d.noteTimer(time.Duration(wait), timer.IsPending)
}

// noteIfLong is SetsLongTimer for a timer of Process.Clock that has just been set.
func (t *timer) noteIfLong(wait time.Duration, nth int64) {
	if long := t.d.longTimer(); long > 0 && wait > long && t.p != nil {
		t.d.noteTimer(wait, func() bool {
			t.d.mu.Lock()
			defer t.d.mu.Unlock()
			return t.nth == nth
		})
	}
}
