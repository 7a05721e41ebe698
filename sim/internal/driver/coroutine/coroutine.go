// Package coroutine is the [world.Driver] that runs each process as a coroutine. It is the fastest driver, but the code may
// wait only for the clock and the transport that it is given.
package coroutine

import (
	"context"
	"iter"
	"runtime" // Deterministic: only to end a coroutine.
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/queue"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// The kinds of events of coroutines.
const (
	starts     uint8 = iota + cluster.ClientCode // a process begins; A: its number among the timers
	timerFires                                   // an AfterFunc is due; A: its number, B: how often it was set
	wakes                                        // a coroutine has waited long enough; A: its number
)

// A driver runs one process at a time. A process gives way only in
// park: when it sleeps, asks the servers or waits for an answer.
type driver struct {
	w       *world.World
	clients []*client

	all     []*coroutine // by number
	busy    []*coroutine // with a job, in the order in which they began it
	idle    []*coroutine
	ready   []*coroutine // to be resumed now
	current *coroutine
	dirty   []*lane  // with new requests
	timers  []*timer // by number; nil unless it is set, so that a long run does not keep them all
	calls   []*call  // free to use
}

// A coroutine runs one job after another. A job is a process or the function of a timer.
type coroutine struct {
	d      *driver
	number int32
	next   func() (struct{}, bool)
	stop   func()
	yield  func(struct{}) bool
	job    func()
	client *client
	p      *world.Process // nil: a timer's

	// While it waits.
	parked  bool
	isReady bool // in ready
	ctx     context.Context
	call    *call
	due     int64 // true time
	elapsed bool  // due has come. A reply of the same instant is handled before that
	alarm   queue.Alarm

	killed bool // the run is over, so it must not wait any more
	spins  int  // waits in a row that took no time
}

// NewDriver returns a driver for a world.
func NewDriver(w *world.World) world.Driver {
	d := &driver{w: w}
	w.Code = d.fire
	return d
}

// Run implements world.Driver.
//
// Not simulated: it begins before the run, and ends after it.
func (d *driver) Run(loop, cleanUp func()) error {
	clear(d.timers)
	d.ready, d.dirty, d.timers, d.current = d.ready[:0], d.dirty[:0], d.timers[:0], nil
	d.all = append(d.all[:0], d.idle...)
	for i, r := range d.all {
		r.number = int32(i)
	}
	d.clients = d.clients[:min(len(d.clients), len(d.w.Clients))]
	for i, c := range d.clients {
		c.reset(d.w.Clients[i])
	}
	defer func() { // also if a process has called runtime.Goexit, which ends its caller too
		d.unwind()
		cleanUp()
	}()
	loop()
	return nil
}

// clientOf returns the driver's side of a process's client, which it makes when it first meets the client.
func (d *driver) clientOf(p *world.Process) *client {
	c, _ := d.w.Of(p)
	for len(d.clients) <= c.Slot {
		d.clients = append(d.clients, &client{d: d})
		d.clients[len(d.clients)-1].reset(d.w.Clients[len(d.clients)-1])
	}
	return d.clients[c.Slot]
}

// unwind ends the code that is left at the end of a run. Its deferred calls run, and what
// they wait for fails at once. Each needs a goroutine, because runtime.Goexit ends that too.
//
// Not simulated: the run is over.
func (d *driver) unwind() {
	for len(d.busy) > 0 {
		r := d.busy[len(d.busy)-1]
		r.killed = true
		done := make(chan struct{})
		go func() {
			defer close(done)
			d.resume(r)
		}()
		<-done
		d.current = nil
	}
}

// Close implements world.Driver.
func (d *driver) Close() {
	for _, r := range d.idle {
		r.stop()
	}
	d.idle = nil
}

// Until implements world.Driver. It resumes the coroutines that have something to do, and returns true if there
// were none.
func (d *driver) Until(queue.Event) bool {
	if !d.collectReady() {
		return true
	}
	d.resumeReady()
	return false
}

// fire handles an event of the coroutines.
func (d *driver) fire(e queue.Event) {
	c := d.clients[e.Client()]
	switch e.Kind() {
	case starts:
		t := d.timers[e.A]
		d.spawn(c, t.p, t.f)
	case timerFires:
		if t := d.timers[e.A]; t != nil && t.times == e.B {
			t.Stop()
			c.Begin()
			d.spawn(c, nil, t.f)
		}
	case wakes:
		d.all[e.A].wake()
	}
}

// collectReady adds the coroutines whose contexts have ended to those that are ready. It reports whether
// there is anything to resume or to send.
func (d *driver) collectReady() bool {
	d.checkContexts()
	return len(d.ready)+len(d.dirty) > 0
}

// checkContexts marks the coroutines whose contexts have ended as ready. If a machine is paused, it sets
// an alarm for the end of the pause. (context.AfterFunc would use another goroutine.)
func (d *driver) checkContexts() {
	for _, r := range d.busy {
		if r.ctx == nil || r.ctx.Err() == nil {
			continue
		}
		switch at := r.client.NextRun(d.w.Now); at {
		case d.w.Now:
			r.markReady()
		case scenario.Never:
		default:
			r.setAlarm(at)
		}
	}
}

// resumeReady resumes the coroutines that are ready. They may end contexts for which others wait, so it
// repeats this until none is ready. Then it sends all new requests of this instant together.
func (d *driver) resumeReady() {
	for len(d.ready) > 0 {
		for i := 0; i < len(d.ready); i++ {
			if r := d.ready[i]; !r.client.Dead { // another may have ended its program just now
				d.resume(r)
			}
		}
		d.ready = d.ready[:0]
		d.collectReady()
	}
	for _, l := range d.dirty {
		l.dirty = false
		if !l.client.Dead {
			l.pump()
		}
	}
	d.dirty = d.dirty[:0]
}

// spawn runs a job now, for a process or a timer of a client.
func (d *driver) spawn(c *client, p *world.Process, job func()) {
	var r *coroutine
	if k := len(d.idle); k > 0 {
		r, d.idle = d.idle[k-1], d.idle[:k-1]
	} else {
		r = &coroutine{d: d, number: int32(len(d.all))}
		r.next, r.stop = iter.Pull(r.work)
		d.all = append(d.all, r)
	}
	r.client, r.p, r.job = c, p, job
	d.busy = append(d.busy, r)
	d.resume(r)
}

// resume lets a coroutine run until it waits or its job is done.
func (d *driver) resume(r *coroutine) {
	r.parked, r.isReady, r.ctx = false, false, nil
	was := d.current
	d.current = r
	r.next()
	d.current = was
	if r.job == nil {
		r.alarm, r.killed, r.spins = queue.Alarm{}, false, 0
		d.idle = append(d.idle, r)
	}
}

// work is the body of the coroutine.
func (r *coroutine) work(yield func(struct{}) bool) {
	r.yield = yield
	r.d.w.Watched(func() {
		r.do()
		for yield(struct{}{}) {
			r.do()
		}
	})
}

// do runs the job. If that calls runtime.Goexit, as t.FailNow does, the coroutine ends, and so
// does the goroutine that resumed it.
func (r *coroutine) do() {
	r.d.w.Do(r.client.Client, r.p, r.job, func(end func()) {
		end()
		r.job = nil
		i := slices.Index(r.d.busy, r)
		r.d.busy = slices.Delete(r.d.busy, i, i+1)
	})
}

// running returns the coroutine that runs now. It panics if there is none, or if it belongs to
// another client than c.
func (d *driver) running(op string, c *client) *coroutine {
	switch r := d.current; {
	case r == nil:
		panic("sim: " + op + " outside of a process; did one start a goroutine?")
	case r.client != c:
		panic("sim: " + op + " on the clock or transport of another client: " + c.Conf.Name + "'s, by a process of " + r.client.Conf.Name)
	}
	return d.current
}

// process returns the number of the process for the history, or -1 for a timer.
func (r *coroutine) process() int16 {
	if r.p == nil {
		return -1
	}
	_, n := r.d.w.Of(r.p)
	return int16(n)
}

// Enter implements world.Driver. Only one coroutine runs at a time, so Enter returns at once. When the run has
// reached a limit, the code may go on to its next wait, because it may hold a mutex now. If it does not get
// there, it is in an endless loop, and Enter ends it.
func (d *driver) Enter(*world.Process, history.EventKind, string) {
	r := d.current
	if r == nil || !d.w.OverLimit() {
		return
	}
	r.spins++
	if r.spins > maxSpins {
		r.killed, r.spins = true, 0
		runtime.Goexit()
	}
}

// Later implements world.Driver.
func (d *driver) Later(p *world.Process, f func()) {
	d.Enter(p, 0, "")
	f()
}

// AtRest implements world.Driver. Only one coroutine runs at a time, so the caller has exclusive access.
func (*driver) AtRest(f func()) { f() }

// Now implements world.Driver.
func (d *driver) Now() int64 { return d.w.Now }

// Fail implements world.Driver.
func (d *driver) Fail(_ *world.Process, why string) { panic(why) }

// park suspends the coroutine until there may be something for it: a reply to its call, the end
// of its context, or the time due.
func (r *coroutine) park(ctx context.Context, due int64, x *call) {
	if r.d.current != r {
		panic("sim: Sleep or Broadcast outside of the process that runs; did it start a goroutine?")
	}
	if ctx.Done() != nil {
		if _, realTime := ctx.Deadline(); realTime {
			panic("sim: a context with a deadline in real time; use clock.WithTimeout(p.Context(), p.Clock(), …)")
		}
		r.ctx = ctx
	}
	if due > r.d.w.Now {
		r.spins = 0
	}
	r.due, r.call, r.elapsed, r.parked = due, x, false, true
	r.setAlarm(due)
	r.yield(struct{}{})
	if r.killed && !panicking() {
		runtime.Goexit() // during a panic, Goexit would hide the panic, so the wait fails instead
	}
}

func (r *coroutine) setAlarm(at int64) {
	if r.alarm.Set(at) {
		r.d.w.Push(at, wakes, r.client.Slot, 0, r.number, 0)
	}
}

// wake handles the alarm of a coroutine.
func (r *coroutine) wake() {
	switch {
	case !r.alarm.Rings(r.d.w.Now) || !r.parked:
	case r.due <= r.d.w.Now:
		r.elapsed = true
		r.markReady()
	default:
		r.setAlarm(r.due)
	}
}

// markReady adds a waiting coroutine to those that are resumed now.
func (r *coroutine) markReady() {
	if r.parked && !r.isReady {
		r.isReady = true
		r.d.ready = append(r.d.ready, r)
	}
}

// maxSpins is how many waits in a row may take no time.
const maxSpins = 10_000

// spin counts a wait that takes no time. Code that waits again and again on a context that has
// ended would stop true time. So spin suspends it for good after maxSpins such waits. If the run
// is over, it ends the code.
func (r *coroutine) spin() {
	r.spins++
	if r.spins <= maxSpins {
		return
	}
	if r.killed {
		runtime.Goexit()
	}
	note := r.d.w.History.Number(spinning)
	r.d.w.Note(&history.Event{Kind: history.Noted, Client: int16(r.client.ID), Node: -1, Proc: r.process(), Note: note})
	r.park(context.Background(), scenario.Never, nil)
}

const spinning = "suspended: it waits again and again but no time passes, for example because its context is canceled"
