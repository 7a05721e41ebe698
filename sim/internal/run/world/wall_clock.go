package world

import (
	"context"
	"time"

	"driftlock/sim/internal/run/wall"

	"github.com/jonboulle/clockwork"
)

// WallClock returns the real clock of the client's machine. Pass it wherever production passes
// clockwork.NewRealClock(), even to code that is meant to measure only durations:
//
//	began := p.WallClock().Now().UTC() // the bug: UTC drops the monotonic reading, so Since(began) shows a clock step
//
// Where production passes clock.Boottime(), or no clock to package redlock, pass [Process.Clock] instead.
//
// Its dates have the machine's offset, drift and steps, which Space.Skew bounds. Its times also have a monotonic
// reading, as those of time.Now do. So its timers ignore steps, and so do Since, Sub and Before between two of its
// times, while UnixMilli, Round(0), UTC and encoded times show them. Like Go's monotonic clock on Linux, that reading
// stands still while the machine is suspended.
//
// In full simulation it is the clock of package time. In basic simulation and under sim.Run alone, it waits as
// [Process.Clock] does, and has these limits:
//
//   - Package time lacks the machine's offset, so correct code may fail if it gives a time of this clock to
//     context.WithDeadline or time.Since. Such code needs full simulation, or else clock.WithTimeout(ctx, wall, d) and
//     wall.Since.
//   - A token's ValidUntil is a time of the lock's clock, which lacks that offset too. Use the token's Remaining.
//   - A fake store that keeps a time.Time in memory must call Round(0), which drops the monotonic reading as a real
//     store would. Otherwise the machines do not see each other's steps, and a broken lease may pass.
//   - A time such as time.UnixMilli(expires) does not show which clock it is from. So once a client has called
//     WallClock, [Process.Holds] takes each of its deadlines for a time of this clock, even one from time.Now. The
//     exception is a time from Process.Clock that the code has not converted, as UTC does. So code that
//     gives Holds a time of package time needs full simulation.
//
// [Process.Context] carries Process.Clock. So give code that takes its clock from a context, as redlock.OncePerTick
// does, clockwork.AddToContext(p.Context(), p.WallClock()).
//
// The margin that simtest.Check reports does not count steps. A step that lets two holders overlap still fails the
// test.
func (p *Process) WallClock() clockwork.Clock {
	if !p.hasCalledWallClock() { // to the race detector, each write would order the callers, and hide their own races
		p.w.wallReaders.Or(1 << p.client.ID)
	}
	if p.isOnMachine() {
		return realClock
	}
	return p.Clock().(wallSource).Wall()
}

// A wallSource is the clock of a Driver. Without machines, it also provides the client's real clock.
type wallSource interface{ Wall() clockwork.Clock }

func (p *Process) hasCalledWallClock() bool { return p.w.wallReaders.Load()&(1<<p.client.ID) != 0 }

// isOnMachine reports whether package time shows the clocks of the client's machine.
func (p *Process) isOnMachine() bool {
	_, isSupervisor := p.w.driver.(supervisor)
	return isSupervisor
}

// heldReading is reading for Holds, whose caller may have rebuilt a time of WallClock from a number.
func (p *Process) heldReading(t time.Time) int64 {
	isWallTime := p.hasCalledWallClock() && !p.isOnMachine() && t.Location() != ofClients
	if isWallTime {
		return p.wallReading(t)
	}
	return p.reading(t)
}

// wallReading is reading for a time of WallClock.
func (p *Process) wallReading(t time.Time) int64 {
	return wall.Reading(p.client, p.w.Scenario.Date, p.w.driver.Now(), t)
}

// A coroutineWall is Process.WallClock for coroutines.
type coroutineWall struct{ coroutineClock }

// Wall implements wallSource.
func (k coroutineClock) Wall() clockwork.Clock { return coroutineWall{k} }

// Now reads the clock, and notes that in the history.
func (k coroutineWall) Now() time.Time {
	k.noteRead()
	w := k.World()
	return wall.Now(k.c.Client, w.Scenario.Date, w.Now)
}

func (k coroutineWall) Since(t time.Time) time.Duration { return k.Now().Sub(t) }
func (k coroutineWall) Until(t time.Time) time.Duration { return t.Sub(k.Now()) }
func (k coroutineWall) Sleep(d time.Duration)           { k.SleepContext(context.Background(), d) }

// SleepContext implements clock.Sleeper.
func (k coroutineWall) SleepContext(ctx context.Context, d time.Duration) error {
	r := k.noteSleep(d)
	return r.waitUntil(ctx, d, wall.After(k.c.Client, k.World().Now, d))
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
	return t.fireAt(wall.After(t.c.Client, t.c.d.w.Now, d))
}
