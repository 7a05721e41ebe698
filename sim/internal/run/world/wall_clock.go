package world

import (
	"context"
	"time"

	"github.com/jonboulle/clockwork"
)

// WallClock is documented in package sim.
func (p *Process) WallClock() clockwork.Clock {
	if !p.hasCalledWallClock() { // to the race detector, each write would order the callers, and hide their own races
		p.w.wallReaders.Or(1 << p.client.ID)
	}
	return p.w.driver.WallClock(p)
}

func (p *Process) hasCalledWallClock() bool { return p.w.wallReaders.Load()&(1<<p.client.ID) != 0 }

// heldReading is reading for Holds, whose caller may have rebuilt a time from a number. Such a time does not show which
// clock it is from.
func (p *Process) heldReading(t time.Time) int64 {
	switch {
	case t.Location() == ofClients || isFromWallClock(t) || p.w.onMachines():
		return p.reading(t)
	case p.hasCalledWallClock():
		return p.wallReading(t)
	case p.w.onCoroutines(): // package time is not simulated there
		return p.clockReading(t.Round(0))
	}
	return p.reading(t)
}

// wallReading is reading for a time of WallClock.
func (p *Process) wallReading(t time.Time) int64 {
	return wallReading(p.client, p.w.Scenario.Date, p.w.driver.Now(), t)
}

// A coroutineWall is Process.WallClock for coroutines.
type coroutineWall struct{ coroutineClock }

// WallClock implements Driver.
func (d *coroutines) WallClock(p *Process) clockwork.Clock {
	return coroutineWall{coroutineClock{d.client(p.client)}}
}

// Now reads the clock, and notes that in the history.
func (k coroutineWall) Now() time.Time {
	k.noteRead()
	w := k.World()
	return WallNow(k.c.Client, w.Scenario.Date, w.Now)
}

func (k coroutineWall) Since(t time.Time) time.Duration { return k.Now().Sub(t) }
func (k coroutineWall) Until(t time.Time) time.Duration { return t.Sub(k.Now()) }
func (k coroutineWall) Sleep(d time.Duration)           { k.SleepContext(context.Background(), d) }

// SleepContext implements clock.Sleeper.
func (k coroutineWall) SleepContext(ctx context.Context, d time.Duration) error {
	r := k.noteSleep(d)
	d = k.World().SleepTakes(d)
	return r.waitUntil(ctx, d, WallAfter(k.c.Client, k.World().Now, d))
}

// AfterFunc implements clockwork.Clock.
func (k coroutineWall) AfterFunc(d time.Duration, f func()) clockwork.Timer {
	t := wallTimer{k.unsetTimer(f)}
	t.Reset(d)
	return t
}

// A wallTimer is an AfterFunc of a coroutineWall.
type wallTimer struct{ *timer }

func (t wallTimer) Reset(d time.Duration) bool {
	return t.fireAt(WallAfter(t.c.Client, t.c.d.w.Now, d))
}
