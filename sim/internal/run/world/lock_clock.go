package world

import (
	"reflect"
	"time"

	"driftlock/clock"
	"driftlock/internal/simhook"
	"driftlock/redlock"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"

	"github.com/jonboulle/clockwork"
)

// A token has its deadline on the clock of its lock, and the history needs it on the clock of the client.

// onBaseClock returns the clock below all layers of clock.Drifting, and what it shows when c first shows t.
func onBaseClock(c clockwork.Clock, t time.Time) (clockwork.Clock, time.Time) {
	if derived, is := c.(simhook.Derived); is {
		return onBaseClock(derived.OnBase(t))
	}
	return c, t
}

var realClock = clockwork.NewRealClock()

// isForeign reports whether the simulator cannot know how fast a base clock runs.
func isForeign(c clockwork.Clock) bool {
	if _, isSimulated := c.(worldPart); isSimulated || c == nil {
		return false
	}
	return !isReal(c)
}

// isReal reports whether a clock follows package time.
func isReal(c clockwork.Clock) bool {
	return c == clock.Boottime() || reflect.TypeOf(c) == reflect.TypeOf(realClock)
}

// hasForeignClock reports whether a token has a deadline on such a clock.
func hasForeignClock(t redlock.Token) bool {
	lockClock := simhook.Lock.ClockOf(t)
	if !isForeign(lockClock) { // the usual case, which needs no look at the token
		return false
	}
	deadline := simhook.Lock.DeadlineOf(t)
	if deadline.IsZero() {
		return false
	}
	base, _ := onBaseClock(lockClock, deadline)
	return isForeign(base)
}

// ownClock returns how the clock of a token with some TTL differs from the clocks of its machine.
func ownClock(t redlock.Token, ttl time.Duration) (_ history.TokenClock, differs bool) {
	lockClock, deadline := simhook.Lock.ClockOf(t), simhook.Lock.DeadlineOf(t)
	if _, isSimulated := lockClock.(worldPart); isSimulated || deadline.IsZero() {
		return history.TokenClock{}, false
	}
	base, end := onBaseClock(lockClock, deadline)
	_, start := onBaseClock(lockClock, deadline.Add(-ttl))
	own := history.TokenClock{IsForeign: isForeign(base), TTL: ttl, Stretch: end.Sub(start) - ttl}
	return own, own.IsForeign || own.Stretch != 0
}

// deadline returns what the client's clock shows at the deadline of a token.
func (p *Process) deadline(t redlock.Token) int64 {
	lockClock, deadline := simhook.Lock.ClockOf(t), simhook.Lock.DeadlineOf(t)
	if !deadline.IsZero() {
		lockClock, deadline = onBaseClock(lockClock, deadline)
	}
	switch {
	case lockClock == clock.Boottime():
		return p.bootReading(deadline)
	case isForeign(lockClock) && !deadline.IsZero():
		return p.reading(p.withoutOffset(lockClock, deadline))
	}
	return p.reading(deadline)
}

// bootReading is reading for a time of clock.Boottime. That clock counts a suspend, which package time does not.
func (p *Process) bootReading(t time.Time) int64 {
	at, isOnMachine := p.w.driver.TrueTime(t)
	if !isOnMachine || at == scenario.Never {
		return p.reading(t)
	}
	c := p.client
	return c.Reading(c.Boot.Reach(p.w.driver.Now(), c.Clock(scenario.Monotonic).At(at)))
}

// withoutOffset moves a time of a foreign clock to the clock that it seems to wrap: Process.Clock, Process.WallClock
// or package time. So a clock that is an hour ahead does not make a lease an hour longer. Both clocks are taken to have
// the same speed, until an observer sees otherwise.
func (p *Process) withoutOffset(foreign clockwork.Clock, t time.Time) time.Time {
	base := p.Clock()
	if !p.w.onCoroutines() && t.Location() != ofClients {
		base = realClock // which is simulated in a bubble
	}
	if isFromWallClock(t) {
		base = p.WallClock()
	}
	now := base.Now()
	if isWallTime := t == t.Round(0); isWallTime { // a step of the wall clock moves such a deadline
		now = now.Round(0)
	}
	return now.Add(t.Sub(foreign.Now()))
}
