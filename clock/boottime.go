// Not simulated: real time, in production.

package clock

import (
	"sync"
	"sync/atomic"
	"time"

	"driftlock/internal/simhook"

	"github.com/jonboulle/clockwork"
)

// Boottime returns a real clock that keeps counting while the machine is suspended. Go's monotonic clock stops during
// a suspend, so a client that relied on it would wake up and still trust a lock that has expired.
//
// Use Boottime only to measure durations, with its own methods:
//
//	c := clock.Boottime()
//	start := c.Now()
//	work()
//	elapsed := c.Since(start) // not time.Since(start)
//
// Its Now is ahead of time.Now by the total time for which the machine has been suspended since the process started.
// So do not read its times as dates, compare them with those of package time, or pass them to time.Until or
// context.WithDeadline.
//
// The clock's AfterFunc also counts suspended time, and so does [WithTimeout]. A function that becomes due during a
// suspend is called within 100 ms after the machine wakes. These limits apply:
//
//   - [Sleep], and the clock's Sleep method, timers and tickers, come from package time. They do not count a suspend.
//   - In the first millisecond after the machine wakes, the clock may not have noticed the suspend yet.
//   - On systems other than Linux, the clock may stop during a suspend.
//
// Inside a testing/synctest bubble, the clock shows the bubble's fake time.
func Boottime() clockwork.Clock { return boottime }

// boottime exists once, because it has to begin outside of a synctest bubble.
var boottime = newBootClock(readClocks)

const (
	// lookAgain is how often the clock looks whether the machine has slept, while it has timers.
	lookAgain = 50 * time.Millisecond

	// askAgain is how often the clock asks the system. That takes ten times as long as time.Now,
	// and a lock reads its clock ten times in each call.
	askAgain = time.Millisecond
)

type bootClock struct {
	clockwork.Clock
	read  func() (boot, monotonic time.Duration) // in this order, so that slept is never too long
	began time.Time
	first time.Duration // boot - monotonic when it began

	slept atomic.Int64 // how long the machine has slept since then
	asked atomic.Int64 // when the system was asked: time since began
	mu    sync.Mutex   // held while a caller reads

	// One lookout serves all timers, so a timer costs nothing until it is due or the machine has slept.
	timersMu sync.Mutex              // guards the rest, and the timers
	timers   map[*bootTimer]struct{} // those that are active
	looking  bool                    // look will be called
	adjusted int64                   // slept, when the timers were last adjusted to it
}

func newBootClock(read func() (boot, monotonic time.Duration)) *bootClock {
	boot, monotonic := read()
	c := &bootClock{Clock: clockwork.NewRealClock(), read: read, began: time.Now(), first: boot - monotonic}
	c.timers = map[*bootTimer]struct{}{}
	return c
}

// Now returns time.Now plus the time that the machine has slept.
func (c *bootClock) Now() time.Time {
	now := time.Now()
	if bubbled(now) {
		return now
	}
	if m := simhook.Sim.CurrentMachine(); m != nil {
		return now.Add(m.Suspended())
	}
	if awake := int64(now.Sub(c.began)); awake-c.asked.Load() >= int64(askAgain) {
		c.mu.Lock()
		if awake-c.asked.Load() >= int64(askAgain) { // or else another goroutine has asked meanwhile
			boot, monotonic := c.read()
			c.slept.Store(max(c.slept.Load(), int64(boot-monotonic-c.first)))
			c.asked.Store(awake)
		}
		c.mu.Unlock()
	}
	return now.Add(time.Duration(c.slept.Load()))
}

// AheadOfPackageTime returns for how long the machine has been suspended. Package redlock takes that off ValidUntil.
func (c *bootClock) AheadOfPackageTime() time.Duration {
	if bubbled(time.Now()) {
		return 0
	}
	if m := simhook.Sim.CurrentMachine(); m != nil {
		return m.Suspended()
	}
	c.Now() // updates slept
	slept := time.Duration(c.slept.Load())
	if slept < askAgain { // the noise of reading two clocks must not move a deadline from one call to the next
		return 0
	}
	return slept
}

// bubbled reports whether now was read in a synctest bubble. Only there it has no monotonic part.
func bubbled(now time.Time) bool { return now == now.Round(0) }

func (c *bootClock) Since(t time.Time) time.Duration { return c.Now().Sub(t) }
func (c *bootClock) Until(t time.Time) time.Duration { return t.Sub(c.Now()) }

func (c *bootClock) AfterFunc(d time.Duration, f func()) clockwork.Timer {
	if bubbled(time.Now()) {
		return c.Clock.AfterFunc(d, f)
	}
	if m := simhook.Sim.CurrentMachine(); m != nil {
		return simulatedTimer{c.Clock.AfterFunc(m.Awake(d), f), m}
	}
	t := &bootTimer{clock: c, f: f}
	t.Reset(d)
	return t
}

// A simulatedTimer is on a machine whose suspends are known in advance, so it needs no lookout.
type simulatedTimer struct {
	clockwork.Timer
	machine simhook.Machine
}

func (t simulatedTimer) Reset(d time.Duration) bool { return t.Timer.Reset(t.machine.Awake(d)) }

// look brings the timers forward if the machine has slept.
func (c *bootClock) look() {
	c.timersMu.Lock()
	defer c.timersMu.Unlock()
	c.Now()                                                           // updates slept
	if slept := c.slept.Load(); slept-c.adjusted >= int64(askAgain) { // less is the noise of reading two clocks
		c.adjusted = slept
		for t := range c.timers {
			if t.timer.Stop() {
				t.timer.Reset(c.Until(t.due))
			}
		}
	}
	c.looking = len(c.timers) > 0
	if c.looking {
		time.AfterFunc(lookAgain, c.look)
	}
}

// A bootTimer is a timer of package time that its clock adjusts after the machine has slept.
type bootTimer struct {
	clock *bootClock
	f     func()
	timer *time.Timer
	due   time.Time
}

// Chan returns nil, like that of every timer that calls a function.
func (t *bootTimer) Chan() <-chan time.Time { return nil }

// Stop implements clockwork.Timer.
func (t *bootTimer) Stop() (active bool) {
	t.clock.timersMu.Lock()
	defer t.clock.timersMu.Unlock()
	delete(t.clock.timers, t)
	return t.timer.Stop()
}

// Reset implements clockwork.Timer.
func (t *bootTimer) Reset(d time.Duration) (active bool) {
	c := t.clock
	c.timersMu.Lock()
	defer c.timersMu.Unlock()
	t.due = c.Now().Add(d)
	c.timers[t] = struct{}{}
	if !c.looking {
		c.looking = true
		time.AfterFunc(lookAgain, c.look)
	}
	if t.timer == nil {
		t.timer = time.AfterFunc(d, t.fire)
		return false
	}
	return t.timer.Reset(d)
}

func (t *bootTimer) fire() {
	c := t.clock
	c.timersMu.Lock()
	if c.Until(t.due) <= 0 { // or else it was reset after it had fired
		delete(c.timers, t)
	}
	c.timersMu.Unlock()
	t.f()
}
