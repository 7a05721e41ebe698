package coroutine

import (
	"context"
	"time"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/world"

	"github.com/jonboulle/clockwork"
)

// A processClock is the clock of a client's code. Code can't wait for it on a channel.
type processClock struct{ c *client }

// Clock implements world.Driver.
func (d *driver) Clock(p *world.Process) world.Clock { return processClock{d.clientOf(p)} }

// World tells package world in which run a lock is.
func (k processClock) World() *world.World { return k.c.d.w }

// Now reads the clock, and notes that in the history.
func (k processClock) Now() time.Time {
	k.noteRead()
	w := k.World()
	w.NoteDateRead()
	return w.ClockTime(k.c.Client, w.Now, k.c.Local())
}

func (k processClock) noteRead() {
	c, proc := k.c, int16(-1)
	if c.d.current != nil {
		proc = c.d.running("Now", c).process()
	}
	c.d.Enter(nil, history.Read, "")
	c.d.w.Note(&history.Event{Kind: history.Read, Client: int16(c.ID), Node: -1, Proc: proc})
}

func (k processClock) Since(t time.Time) time.Duration { return k.Now().Sub(t) }
func (k processClock) Until(t time.Time) time.Duration { return t.Sub(k.Now()) }
func (k processClock) Sleep(d time.Duration)           { k.SleepContext(context.Background(), d) }

func (processClock) After(time.Duration) <-chan time.Time     { panic(noChannel) }
func (processClock) NewTimer(time.Duration) clockwork.Timer   { panic(noChannel) }
func (processClock) NewTicker(time.Duration) clockwork.Ticker { panic(noChannel) }

const noChannel = "sim: a process cannot wait on a channel; use clock.Sleep, clock.WithTimeout or AfterFunc"

// SleepContext implements clock.Sleeper.
func (k processClock) SleepContext(ctx context.Context, d time.Duration) error {
	return k.noteSleep(d).wait(ctx, k.World().SleepTakes(d))
}

// noteSleep notes in the history that the running coroutine sleeps, and returns that coroutine.
func (k processClock) noteSleep(d time.Duration) *coroutine {
	r := k.c.d.running("Sleep", k.c)
	k.c.d.w.Note(&history.Event{Kind: history.Slept, Client: int16(k.c.ID), Node: -1, Proc: r.process(), Value: int64(d)})
	return r
}

// Wait implements world.Driver.
func (d *driver) Wait(ctx context.Context, p *world.Process, t time.Duration) error {
	return d.running("Wait", d.clientOf(p)).wait(ctx, t)
}

func (r *coroutine) wait(ctx context.Context, d time.Duration) error {
	return r.waitUntil(ctx, d, r.client.After(r.d.w.Now, d))
}

// waitUntil waits for a duration d that is over at the true time due.
func (r *coroutine) waitUntil(ctx context.Context, d time.Duration, due int64) error {
	for r.elapsed = d <= 0; ; r.park(ctx, due, nil) {
		switch {
		case r.killed:
			r.spin()
			return world.ErrEnded
		case ctx.Err() != nil:
			r.spin()
			return context.Cause(ctx)
		case r.elapsed:
			r.spin()
			return nil
		}
	}
}

// A timer is an AfterFunc, or a process that is about to start.
type timer struct {
	c     *client
	p     *world.Process
	f     func()
	n     int32  // its index in driver.timers
	times uint32 // how often it was set
}

func (d *driver) newTimer(c *client, p *world.Process, f func()) *timer {
	t := &timer{c: c, p: p, f: f, n: int32(len(d.timers))}
	d.timers = append(d.timers, t)
	return t
}

// Start implements world.Driver.
func (d *driver) Start(p *world.Process, run func()) {
	t := d.newTimer(d.clientOf(p), p, run)
	d.w.Push(d.w.Now, starts, t.c.Slot, 0, t.n, 0)
}

// Go implements clock.Starter.
func (k processClock) Go(f func()) { k.AfterFunc(0, f) }

// AfterFunc implements clockwork.Clock.
func (k processClock) AfterFunc(d time.Duration, f func()) clockwork.Timer {
	t := k.unsetTimer(f)
	t.Reset(d)
	return t
}

// unsetTimer returns a timer for AfterFunc that does not run yet.
func (k processClock) unsetTimer(f func()) *timer {
	if k.c.d.current != nil {
		k.c.d.running("AfterFunc", k.c)
	}
	return k.c.d.newTimer(k.c, nil, f)
}

// Chan returns nil, because code can't wait on a channel.
func (t *timer) Chan() <-chan time.Time { return nil }

func (t *timer) Stop() bool {
	timers := t.c.d.timers
	armed := int(t.n) < len(timers) && timers[t.n] == t
	if armed {
		timers[t.n] = nil
	}
	return armed
}

func (t *timer) Reset(d time.Duration) bool { return t.fireAt(t.c.After(t.c.d.w.Now, d)) }

// fireAt sets the timer to a true time, and reports whether it was set before.
func (t *timer) fireAt(due int64) bool {
	was, w := t.Stop(), t.c.d.w
	t.c.d.timers[t.n] = t
	t.times++
	w.Push(due, timerFires, t.c.Slot, 0, t.n, t.times)
	return was
}

// A client is a client with its connections to the servers.
type client struct {
	*cluster.Client
	d     *driver
	lanes []lane
}
