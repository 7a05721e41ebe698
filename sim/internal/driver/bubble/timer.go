package bubble

import (
	"cmp"
	"container/heap"
	"slices"
	"time"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/usercode/scheduler"
)

// A timer fires at the true time at which the client's clock will have counted enough, which is known
// in advance. Until then it is in the driver's heap, and then it waits for a turn.
type timer struct {
	clock
	f  func()         // it calls f, or sends on ch
	ch chan time.Time // has room for one

	isSleep bool // it belongs to a Sleep, so no code can poll its channel or select on it

	// The driver's mutex guards the rest.
	period  time.Duration // 0: it is no ticker
	skipped time.Duration // see skipUnreadTicks
	nth     int64         // see turn; 0: it is not set
	reading int64         // of the client's clock, at which it fires
	due     int64         // the true time of that
	setAt   int64         // the true time at which the wait for that began
	index   int           // in the heap, or -1
}

func (k clock) newTimer(d, period time.Duration, f func()) *timer {
	t := &timer{clock: k, f: f, index: -1}
	if f == nil {
		t.ch = make(chan time.Time, 1)
	}
	t.reset(d, period)
	return t
}

// Chan implements clockwork.Timer.
func (t *timer) Chan() <-chan time.Time { return t.ch }

// Stop implements clockwork.Timer.
func (t *timer) Stop() bool {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	return t.stop()
}

// Reset implements clockwork.Timer.
func (t *timer) Reset(d time.Duration) bool { return t.reset(d, 0) }

func (t *timer) reset(d, period time.Duration) (pending bool) {
	now := t.d.driver.Now()
	from := t.readingAt(now)
	if d > 0 && t.p != nil {
		from += scheduler.Ticks()
	}
	t.d.mu.Lock()
	pending = t.stop()
	t.period = period
	t.set(now, arith.Later(from, d))
	nth := t.nth
	t.d.mu.Unlock()
	t.noteIfLong(d, nth)
	return pending
}

// stop reports whether the timer was pending. As in package time, it is until its time has been received.
func (t *timer) stop() (pending bool) {
	if pending = t.nth != 0; pending {
		t.nth = 0
		if t.keepsRunAlive() {
			t.d.onIdle = append(t.d.onIdle, t.client.End)
			t.d.wake()
		}
	}
	if t.index >= 0 {
		heap.Remove(&t.d.timers, t.index)
	}
	select {
	case <-t.ch:
		return true
	default:
		return pending
	}
}

func (t *timer) set(now, reading int64) {
	wait := time.Duration(reading - t.readingAt(now))
	if wait == 0 && t.f == nil { // as in package time, even a select with a default sees it
		t.send(reading + scheduler.Ticks())
		return
	}
	if t.keepsRunAlive() {
		t.d.onIdle = append(t.d.onIdle, t.client.Begin)
	}
	t.nth = t.d.sequence.Add(1)
	t.reading, t.due, t.setAt = reading, t.dueAfter(now, wait), now
	heap.Push(&t.d.timers, t)
	t.d.wake()
}

// keepsRunAlive reports whether the run must wait for the timer. That is so for the timers of the
// transport, because it will send a release again.
func (t *timer) keepsRunAlive() bool { return t.p == nil && t.f != nil }

// queueDueTimers lets the timers that are due wait for a turn. The caller holds d.mu.
func (d *core) queueDueTimers(now int64) {
	for len(d.timers) > 0 && d.timers[0].due <= now {
		t := heap.Pop(&d.timers).(*timer)
		stage, nth := sleeperWakes, t.nth
		if t.f != nil {
			stage = timerFires
		}
		fire := func() { t.fire(nth) }
		d.insert(turn{stage: stage, client: t.client, process: t.n, nth: nth, timer: t, begin: fire})
	}
}

// isOverdueChannel reports whether the timer became due during a pause that is over now, and a process has its channel.
func (t *timer) isOverdueChannel(now int64) bool {
	isVisible := t.p != nil && t.f == nil && !t.isSleep
	return isVisible && t.due < now && t.client.NextRun(now) == now
}

// takeOverdue removes the turns of the overdue channels, and returns them in the order in which they became due.
//
// Say a select waits for a timer of 10 s and a ticker of 2 s, and its machine is paused for 20 s. Go's runtime then
// gives it the tick, and no code finds the timer's channel empty. So these turns must all come before any code runs.
func (d *core) takeOverdue(now int64) (overdue []turn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.turns = slices.DeleteFunc(d.turns, func(t turn) bool {
		isOverdue := t.timer != nil && t.timer.isOverdueChannel(now)
		if isOverdue {
			overdue = append(overdue, t)
		}
		return isOverdue
	})
	slices.SortStableFunc(overdue, func(a, b turn) int { return cmp.Compare(a.timer.due, b.timer.due) })
	return overdue
}

func (t *timer) fire(nth int64) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	if t.nth != nth { // it was stopped or set again
		return
	}
	t.nth = 0
	t.d.w.Rules().Output.Notes.FireTimers(t.client.ID)
	if t.p != nil && !runtimehook.Enabled() {
		t.d.w.Rules().Output.Notes.AddTimerWait(t.client.ID, notes.TimerWait{From: t.setAt, To: t.due})
	}
	if t.f != nil {
		if !t.keepsRunAlive() {
			t.client.Begin()
		}
		t.run(t.f)
		return
	}
	t.skipUnreadTicks()
	t.send(t.reading)
	if t.period > 0 { // after a pause it drops the ticks that it missed, and keeps its phase
		now := t.d.driver.Now()
		late := time.Duration(max(0, t.readingAt(now)-t.reading)) + t.skipped
		t.set(now, arith.Later(t.reading+int64(late), t.period-late%t.period))
	}
}

// skipUnreadTicks doubles the wait for each tick that finds the last one unread after the run. The driver then goes on
// for an hour or more, in which an abandoned ticker of 1 ms would fire millions of times. The ticker cannot simply stop,
// because its reader may only be asleep.
func (t *timer) skipUnreadTicks() {
	const longest = 5 * time.Minute // a reader that wakes must get its next tick within that hour
	if len(t.ch) == 0 || !t.d.w.History.Closed {
		t.skipped = 0
		return
	}
	t.skipped = 2*t.skipped + t.period
	if !runtimehook.Enabled() { // on machines, no reader runs after the end, which lasts for years
		t.skipped = min(t.skipped, longest)
	}
}

func (t *timer) send(reading int64) {
	select {
	case t.ch <- t.timeOf(reading):
	default:
	}
}

// A ticker is a timer that sets itself again.
type ticker struct{ *timer }

// Reset implements clockwork.Ticker.
func (t ticker) Reset(d time.Duration) {
	if d <= 0 {
		panic("sim: non-positive interval for Ticker.Reset")
	}
	t.reset(d, d)
}

// Stop implements clockwork.Ticker.
func (t ticker) Stop() { t.timer.Stop() }

// A timerHeap implements heap.Interface, with the timer that is due first on top.
type timerHeap []*timer

func (h timerHeap) Len() int           { return len(h) }
func (h timerHeap) Less(i, j int) bool { return h[i].due < h[j].due }

func (h timerHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *timerHeap) Push(x any) {
	t := x.(*timer)
	t.index = len(*h)
	*h = append(*h, t)
}

func (h *timerHeap) Pop() any {
	last := len(*h) - 1
	t := (*h)[last]
	t.index = -1
	*h = (*h)[:last]
	return t
}
