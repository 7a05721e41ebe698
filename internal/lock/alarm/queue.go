// Not simulated: the lock in production.

package alarm

import (
	"sync"
	"time"

	"github.com/jonboulle/clockwork"
)

// patience is how long timers that are due wait for a goroutine, before another one takes over from it.
const patience = time.Millisecond

// A Queue has timers whose functions don't block. One goroutine calls those that are due, one after the other.
//
// Package time would start a goroutine for each. When many watches are due together, those crowd the mutexes and the
// run queue that the renewals need too. In a process that is short of processor time, no renewal would get through.
type Queue struct {
	clock  clockwork.Clock
	origin time.Time

	mu      sync.Mutex // guards the rest, and the timers
	active  timerHeap
	wake    clockwork.Timer // starts callDue
	wakeAt  time.Duration   // for when it is set; 0: it is not
	callers uint64          // how often callDue has begun. Only the last goes on
}

// NewQueue returns a queue on c, which it first reads when it gets a timer.
func NewQueue(c clockwork.Clock) *Queue { return &Queue{clock: c} }

// AfterFunc is that of the clock, for a function that does not block.
func (q *Queue) AfterFunc(d time.Duration, f func()) clockwork.Timer {
	t := &timer{queue: q, f: f, index: -1}
	t.Reset(d)
	return t
}

// now is positive. The caller holds mu.
func (q *Queue) now() time.Duration {
	if q.origin.IsZero() {
		q.origin = q.clock.Now().Add(-1)
	}
	return q.clock.Since(q.origin)
}

// wakeBy makes sure that callDue begins by that time. The caller holds mu.
func (q *Queue) wakeBy(at, now time.Duration) {
	if q.wakeAt != 0 && q.wakeAt <= at {
		return
	}
	// Replace an active timer: a Reset would make the runtime scan all timers, and each waiting Acquire has one.
	if q.wakeAt != 0 {
		q.wake.Stop()
		q.wake = nil
	}
	q.wakeAt = at
	if q.wake == nil {
		q.wake = q.clock.AfterFunc(at-now, q.callDue)
	} else {
		q.wake.Reset(at - now)
	}
}

func (q *Queue) callDue() {
	q.mu.Lock()
	q.wakeAt = 0
	q.callers++
	caller := q.callers
	q.mu.Unlock()
	for f := q.takeDue(caller); f != nil; f = q.takeDue(caller) {
		f()
	}
}

// takeDue returns the function of the first timer that is due, or nil.
func (q *Queue) takeDue(caller uint64) (f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if caller != q.callers || len(q.active) == 0 {
		return nil
	}
	now := q.now()
	if q.active[0].due > now {
		q.wakeBy(q.active[0].due, now)
		return nil
	}
	f = q.active[0].timer.f
	q.active.remove(0)
	if len(q.active) > 0 { // f may wait for a mutex or a processor
		q.wakeBy(max(q.active[0].due, now+patience), now)
	}
	return f
}

type timer struct {
	queue *Queue
	f     func()
	index int // in the heap; -1: it is not active
}

// Chan returns nil, like that of every timer that calls a function.
func (t *timer) Chan() <-chan time.Time { return nil }

// Stop implements clockwork.Timer.
func (t *timer) Stop() (active bool) {
	q := t.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	active = t.remove()
	if active && len(q.active) == 0 { // an idle lock has no timer
		q.wake.Stop()
		q.wakeAt = 0
	}
	return active
}

// Reset implements clockwork.Timer.
func (t *timer) Reset(d time.Duration) (active bool) {
	q := t.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	now := q.now()
	active = t.remove()
	due := now + max(d, 0)
	q.active.add(entry{due, t})
	q.wakeBy(due, now)
	return active
}

func (t *timer) remove() (active bool) {
	if t.index < 0 {
		return false
	}
	t.queue.active.remove(t.index)
	return true
}
