package bubble

import (
	"runtime/debug" // Deterministic: the stack only names a deadline in a report.
	"slices"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/usercode/scheduler"
	"driftlock/sim/scenario"
)

// A run of one minute never reaches a job that waits for a timer of 45 minutes, so a pass says nothing about that job.
// This file notes each timer that is longer than half of the run, with the stack that has set it. The summary can then
// list it as not tried:
//
//	the timer of 45m at job.go:12, which never fired
//
// A run with a silent connection also keeps the pending timers of each goroutine, however short they are. Deadline looks
// among them for the deadline of a context, which shows whether the call on that connection has one.

// longTimer returns the length above which a timer is noted, because it may never fire. It returns 0 if this run notes no
// timers.
func (d *core) longTimer() time.Duration {
	if r := d.w.Rules(); r.Output.Notes == nil || r.Mode.NoLines || !rules.IsService(&d.w.Scenario) {
		return 0
	}
	return time.Duration(d.w.Scenario.Until / 2)
}

// noteTimer tells the judge of a long timer that the caller sets.
func (d *core) noteTimer(wait time.Duration, isPending func() bool) {
	t := notes.Timer{Stack: callsite.Here(), Wait: wait, Due: arith.Later(d.driver.Now(), wait), IsPending: isPending}
	d.AtRest(func() {
		if !d.w.History.Closed {
			d.w.Rules().Output.Notes.AddTimer(t)
		}
	})
}

// watchedTimer is longTimer for full simulation. In a run with a silent connection it returns 1ns, because Deadline needs
// all timers.
func (d *machineDriver) watchedTimer() time.Duration {
	isSilence := func(a scenario.Aimed) bool { return a.Kind == fault.Silence }
	if long := d.longTimer(); long == 0 || !slices.ContainsFunc(d.w.Scenario.Aimed, isSilence) {
		return long
	}
	if d.fleet.timers == nil {
		d.fleet.timers = map[string][]notes.Timer{}
	}
	return 1
}

// SetsLongTimer implements scheduler.Process.
func (p process) SetsLongTimer(wait int64, timer interface{ IsPending() bool }) {
	d := p.d
	if time.Duration(wait) > d.longTimer() {
		d.noteTimer(time.Duration(wait), timer.IsPending)
	}
	if d.fleet.Acquire(); d.fleet.timers != nil && d.w.Rules().Output.Notes.Silence == nil {
		id := d.fleet.Goroutine()
		pending := slices.DeleteFunc(d.fleet.timers[id], func(t notes.Timer) bool { return !t.IsPending() })
		d.fleet.timers[id] = append(pending, notes.Timer{Stack: callsite.Here(), Wait: time.Duration(wait), IsPending: timer.IsPending})
	}
}

// Deadline implements world.MachineDriver.
func (d *machineDriver) Deadline() (found *notes.Timer) {
	own := d.fleet.timers[d.fleet.Goroutine()]
	scheduler.Aside(func() { // looking up lines takes locks
		timers := slices.Concat(d.fleet.timers[callsite.CreatorOf(string(debug.Stack()))], own) // as an errgroup passes a context on
		for _, t := range slices.Backward(timers) {
			if found == nil && t.IsPending() && t.Stack.Within("context.WithDeadlineCause") {
				found = &t
			}
		}
	})
	return found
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
