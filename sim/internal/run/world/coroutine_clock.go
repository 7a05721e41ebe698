package world

import (
	"context"
	"time"

	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/history"

	"github.com/jonboulle/clockwork"
)

// A coroutineClock is the clock of a client's code. Code can't wait for it on a channel.
type coroutineClock struct{ c *coroutineClient }

// Clock implements Driver.
func (d *coroutines) Clock(p *Process) Clock { return coroutineClock{d.client(p.client)} }

// World implements worldPart.
func (k coroutineClock) World() *World { return k.c.d.w }

// Now reads the clock, and notes that in the history.
func (k coroutineClock) Now() time.Time {
	k.noteRead()
	w := k.World()
	w.NoteDateRead()
	return w.ClockTime(k.c.Client, w.Now, k.c.Local())
}

func (k coroutineClock) noteRead() {
	c, proc := k.c, int16(-1)
	if c.d.current != nil {
		proc = c.d.running("Now", c).process()
	}
	c.d.Enter(nil, history.Read, "")
	c.d.w.Note(&history.Event{Kind: history.Read, Client: int16(c.ID), Node: -1, Proc: proc})
}

func (k coroutineClock) Since(t time.Time) time.Duration { return k.Now().Sub(t) }
func (k coroutineClock) Until(t time.Time) time.Duration { return t.Sub(k.Now()) }
func (k coroutineClock) Sleep(d time.Duration)           { k.SleepContext(context.Background(), d) }

func (coroutineClock) After(time.Duration) <-chan time.Time     { panic(noChannel) }
func (coroutineClock) NewTimer(time.Duration) clockwork.Timer   { panic(noChannel) }
func (coroutineClock) NewTicker(time.Duration) clockwork.Ticker { panic(noChannel) }

const noChannel = "sim: a process cannot wait on a channel; use clock.Sleep, clock.WithTimeout or AfterFunc"

// SleepContext implements clock.Sleeper.
func (k coroutineClock) SleepContext(ctx context.Context, d time.Duration) error {
	return k.noteSleep(d).wait(ctx, k.World().SleepTakes(d))
}

// noteSleep notes in the history that the running coroutine sleeps, and returns that coroutine.
func (k coroutineClock) noteSleep(d time.Duration) *coroutine {
	r := k.c.d.running("Sleep", k.c)
	k.c.d.w.Note(&history.Event{Kind: history.Slept, Client: int16(k.c.ID), Node: -1, Proc: r.process(), Value: int64(d)})
	return r
}

// Wait implements Driver.
func (d *coroutines) Wait(ctx context.Context, p *Process, t time.Duration) error {
	return d.running("Wait", d.client(p.client)).wait(ctx, t)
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
			return ErrEnded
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
	c     *coroutineClient
	p     *Process
	f     func()
	n     int32  // its index in coroutines.timers
	times uint32 // how often it was set
}

func (d *coroutines) newTimer(c *coroutineClient, p *Process, f func()) *timer {
	t := &timer{c: c, p: p, f: f, n: int32(len(d.timers))}
	d.timers = append(d.timers, t)
	return t
}

// Start implements Driver.
func (d *coroutines) Start(p *Process, run func()) {
	t := d.newTimer(d.client(p.client), p, run)
	d.w.Push(d.w.Now, starts, p.client.Slot, 0, t.n, 0)
}

// Go implements clock.Starter.
func (k coroutineClock) Go(f func()) { k.AfterFunc(0, f) }

// AfterFunc implements clockwork.Clock.
func (k coroutineClock) AfterFunc(d time.Duration, f func()) clockwork.Timer {
	t := k.unsetTimer(f)
	t.Reset(d)
	return t
}

// unsetTimer returns a timer for AfterFunc that does not run yet.
func (k coroutineClock) unsetTimer(f func()) *timer {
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

// A coroutineClient is a client with its connections to the servers.
type coroutineClient struct {
	*cluster.Client
	d     *coroutines
	lanes []lane
}
