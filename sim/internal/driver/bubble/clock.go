package bubble

import (
	"context"
	"time"

	"driftlock/internal/simhook"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"

	"github.com/jonboulle/clockwork"
)

// A clock is the clock of a client, as one of its processes or its transport uses it.
type clock struct {
	d      *core
	client *cluster.Client
	n      int            // of the process
	p      *world.Process // nil: the transport
	isWall bool           // it is Process.WallClock, and not Process.Clock
}

func (d *core) clock(p *world.Process) clock {
	c, n := d.w.Of(p)
	return clock{d: d, client: c, n: n, p: p}
}

var _ simhook.Simulated = clock{}

// Simulated implements simhook.Simulated.
func (clock) Simulated() {}

// World tells package world in which run a lock on this clock is.
func (k clock) World() *world.World { return k.d.w }

// Clock implements world.Driver.
func (d *core) Clock(p *world.Process) world.Clock { return d.clock(p) }

// Now reads the clock. It adds no event to the history, because the caller may hold a mutex and
// must not wait for its turn.
func (k clock) Now() time.Time {
	if k.p != nil {
		k.d.w.NoteDateRead()
	}
	ticked := scheduler.Ticked(time.Now()) // on a machine that counts as a poll, so time passes in a loop that waits for this clock
	return k.timeOf(k.readingAt(k.d.driver.Now()) + ticked)
}

// WallClock implements world.Driver.
func (d *bubbleDriver) WallClock(p *world.Process) clockwork.Clock {
	k := d.clock(p)
	k.isWall = true
	return k
}

// WallClock implements world.Driver. On a machine, package time shows the wall clock.
func (*machineDriver) WallClock(*world.Process) clockwork.Clock { return packageTime }

var packageTime = clockwork.NewRealClock()

// readingAt returns how much the clock has counted at a true time.
func (k clock) readingAt(at int64) int64 {
	if k.isWall {
		return world.WallCount(k.client, at)
	}
	return k.client.Reading(at)
}

// dueAfter returns the true time at which the clock has counted d since the true time from.
func (k clock) dueAfter(from int64, d time.Duration) int64 {
	if k.isWall {
		return world.WallAfter(k.client, from, d)
	}
	return k.client.After(from, d)
}

// timeOf returns the time of a reading. For a timer that fires late, that reading is in the past.
func (k clock) timeOf(reading int64) time.Time {
	if k.isWall { // like package time, it counts back from the date that the wall clock shows now
		now := k.d.driver.Now()
		return world.WallNow(k.client, k.d.w.Scenario.Date, now).Add(time.Duration(reading - k.readingAt(now)))
	}
	return k.d.driver.timeOf(k.client, reading)
}

func (k clock) Since(t time.Time) time.Duration        { return k.Now().Sub(t) }
func (k clock) Until(t time.Time) time.Duration        { return t.Sub(k.Now()) }
func (k clock) Sleep(t time.Duration)                  { k.SleepContext(context.Background(), t) }
func (k clock) After(t time.Duration) <-chan time.Time { return k.NewTimer(t).Chan() }

// SleepContext implements clock.Sleeper.
func (k clock) SleepContext(ctx context.Context, t time.Duration) error {
	k.d.driver.Enter(k.p, history.Slept, "")
	takes := k.d.w.SleepTakes(t)
	k.d.w.Record(k.p, history.Event{Kind: history.Slept, Value: int64(t)}, "", "", "")
	return k.wait(ctx, takes)
}

func (k clock) wait(ctx context.Context, t time.Duration) error {
	nth := k.d.sequence.Add(1)
	if t > 0 && ctx.Err() == nil {
		timer := &timer{clock: k, ch: make(chan time.Time, 1), isSleep: true, index: -1}
		timer.Reset(t)
		defer timer.Stop()
		select {
		case <-timer.Chan():
		case <-ctx.Done():
		case <-k.d.ended:
			return world.ErrEnded
		}
	}
	if ctx.Err() != nil {
		k.d.driver.resume(k.client, nth)
		k.d.driver.Enter(k.p, contextEnded, "")
		return context.Cause(ctx)
	}
	return nil
}

// Go implements clock.Starter. The transport sends requests in f, so f begins when the code has
// made all its requests of this instant.
func (k clock) Go(f func()) {
	k.d.AtRest(k.client.Begin)
	nth := k.d.sequence.Add(1)
	k.d.enqueue(turn{stage: requestsLeave, client: k.client, process: k.n, nth: nth, begin: func() { k.run(f) }})
}

// run runs f on a goroutine, as code of the process.
func (k clock) run(f func()) {
	k.d.driver.spawn(k.client, k.p, func() { k.d.w.Do(k.client, k.p, f, k.d.AtRest) })
}

// NewTimer implements clockwork.Clock.
func (k clock) NewTimer(t time.Duration) clockwork.Timer { return k.newTimer(t, 0, nil) }

// NewTicker implements clockwork.Clock.
func (k clock) NewTicker(t time.Duration) clockwork.Ticker {
	if t <= 0 {
		panic("sim: non-positive interval for NewTicker")
	}
	return ticker{k.newTimer(t, t, nil)}
}

// AfterFunc implements clockwork.Clock.
func (k clock) AfterFunc(t time.Duration, f func()) clockwork.Timer { return k.newTimer(t, 0, f) }
