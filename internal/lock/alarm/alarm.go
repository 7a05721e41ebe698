// Not simulated: the lock in production.

// Package alarm has what the caller of a broadcast waits on, and the timers of watches.
package alarm

import (
	"sync"
	"time"

	"driftlock/clock"
	"driftlock/internal/simhook"

	"github.com/jonboulle/clockwork"
)

// An Alarm is a timer and a channel for news. Making one is a tenth of the cost of a request, so
// they are used again. News that was meant for an earlier call only makes the caller look at its replies.
type Alarm struct {
	News     chan struct{} // the replies may be enough
	Timer    clockwork.Timer
	reusable bool
}

var spare sync.Pool // of *Alarm

// InRealTime reports whether c, of which now is a reading, is the default clock outside of a test's time. Only then are
// timers shared: those of a synctest bubble work only inside it, and a test may count or order those of its clock.
// A bubble shows in a time without a monotonic reading, or in a simulated machine.
func InRealTime(c clockwork.Clock, now time.Time) bool {
	return c == clock.Boottime() && now != now.Round(0) && simhook.Sim.CurrentMachine() == nil
}

// New returns an alarm whose timer is not set. Now is a reading of c.
func New(c clockwork.Clock, now time.Time) *Alarm {
	reusable := InRealTime(c, now)
	if reusable {
		if a, ok := spare.Get().(*Alarm); ok {
			return a
		}
	}
	return &Alarm{News: make(chan struct{}, 1), reusable: reusable}
}

// Set starts the timer, or starts it again.
func (a *Alarm) Set(c clockwork.Clock, d time.Duration) {
	if a.Timer == nil {
		a.Timer = c.NewTimer(d)
	} else {
		a.Timer.Reset(d)
	}
}

// Free ends the use of an alarm that was set.
func (a *Alarm) Free() {
	if a.Timer.Stop() && a.reusable {
		spare.Put(a)
	}
}
