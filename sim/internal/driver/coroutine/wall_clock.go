package coroutine

import (
	"context"
	"time"

	"driftlock/sim/internal/run/world"

	"github.com/jonboulle/clockwork"
)

// A wallClock is Process.WallClock for coroutines.
type wallClock struct{ processClock }

// WallClock implements world.Driver.
func (d *driver) WallClock(p *world.Process) clockwork.Clock {
	return wallClock{processClock{d.clientOf(p)}}
}

// Now reads the clock, and notes that in the history.
func (k wallClock) Now() time.Time {
	k.noteRead()
	w := k.World()
	return world.WallNow(k.c.Client, w.Scenario.Date, w.Now)
}

func (k wallClock) Since(t time.Time) time.Duration { return k.Now().Sub(t) }
func (k wallClock) Until(t time.Time) time.Duration { return t.Sub(k.Now()) }
func (k wallClock) Sleep(d time.Duration)           { k.SleepContext(context.Background(), d) }

// SleepContext implements clock.Sleeper.
func (k wallClock) SleepContext(ctx context.Context, d time.Duration) error {
	r := k.noteSleep(d)
	d = k.World().SleepTakes(d)
	return r.waitUntil(ctx, d, world.WallAfter(k.c.Client, k.World().Now, d))
}

// AfterFunc implements clockwork.Clock.
func (k wallClock) AfterFunc(d time.Duration, f func()) clockwork.Timer {
	t := wallTimer{k.unsetTimer(f)}
	t.Reset(d)
	return t
}

// A wallTimer is an AfterFunc of a wallClock.
type wallTimer struct{ *timer }

func (t wallTimer) Reset(d time.Duration) bool {
	return t.fireAt(world.WallAfter(t.c.Client, t.c.d.w.Now, d))
}
