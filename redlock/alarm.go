// Not simulated: the lock in production.

package redlock

import (
	"sync"
	"time"

	"driftlock/clock"
	"driftlock/internal/lock/simhook"

	"github.com/jonboulle/clockwork"
)

// An alarm is what the caller of a broadcast waits on. Making one is a tenth of the cost of a request, so
// they are used again. News that was meant for an earlier call only makes the caller look at its replies.
type alarm struct {
	news     chan struct{} // the replies may be enough
	timer    clockwork.Timer
	reusable bool
}

var spareAlarms sync.Pool // of *alarm

// newAlarm returns an alarm whose timer is not set. Now is a reading of c.
//
// Only alarms in real time are shared, because the channels of a synctest bubble work only inside it. A bubble
// shows in a time without a monotonic reading, or in a simulated machine.
func newAlarm(c clockwork.Clock, now time.Time) *alarm {
	reusable := c == clock.Boottime() && now != now.Round(0) && simhook.CurrentMachine() == nil
	if reusable {
		if a, ok := spareAlarms.Get().(*alarm); ok {
			return a
		}
	}
	return &alarm{news: make(chan struct{}, 1), reusable: reusable}
}

func (a *alarm) set(c clockwork.Clock, d time.Duration) {
	if a.timer == nil {
		a.timer = c.NewTimer(d)
	} else {
		a.timer.Reset(d)
	}
}

// free ends the use of an alarm that was set.
func (a *alarm) free() {
	if a.timer.Stop() && a.reusable {
		spareAlarms.Put(a)
	}
}
