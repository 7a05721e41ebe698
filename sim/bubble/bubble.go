// Package bubble runs services in the simulator as they are: with goroutines, channels,
// package time, and clients of Redis that connect by themselves. Package simtest has it
// ready for use.
//
// Each run happens in a bubble of package testing/synctest. There package time shows the
// true time of the run, from the year 2000 on. Process.Clock is the clock of the machine,
// which may be wrong.
//
// Nothing in a run may depend on which goroutine is the first. So each of them waits for its
// turn before it uses a lock, a connection or a resource. A turn begins when all goroutines
// wait, and the order of the turns depends only on what they are for.
//
// While a machine is paused, its code gets no turn, and its timers do not fire. Code that
// package time wakes runs until it needs a turn. The code of a machine that has crashed
// never gets one again. What it shares with others in memory stays as it is.
package bubble

import (
	"cmp"
	"context"
	"driftlock/redlock"
	"driftlock/sim/cluster"
	"driftlock/sim/history"
	"driftlock/sim/queue"
	"driftlock/sim/scenario"
	"driftlock/sim/world"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"
)

// In makes runs happen in bubbles. The servers speak a protocol, which newProtocol returns for each.
func In(t *testing.T, newProtocol func() Protocol) world.Option {
	return world.DrivenBy(func(w *world.World) world.Driver {
		return &driver{w: w, t: t, newProtocol: newProtocol}
	})
}

// ErrLeft means that goroutines were left at the end of a run.
var ErrLeft = errors.New("sim: some code never ends: let it return when p.Context() ends")

// A driver is one run.
type driver struct {
	w           *world.World
	t           *testing.T
	newProtocol func() Protocol

	start      time.Time           // when true time was 0
	ended      chan struct{}       // closed at the end
	alarm      *time.Timer         // ends the sleep of the driver
	news       chan struct{}       // ends it earlier; has room for one
	transports []redlock.Transport // of each client
	conns      *connections

	set   atomic.Int64 // how many timers were set, and calls of Later and Go
	late  atomic.Int64 // how many calls of Enter there were after the contexts had ended
	mu    sync.Mutex   // guards the rest
	turns []turn       // to come
	notes []func()     // to be called when all goroutines wait
}

// A turn allows code to use the world. The fields are in the order in which they decide which
// turn comes first.
type turn struct {
	stage   uint8
	client  *cluster.Client
	process int
	what    history.EventKind
	about   string
	nth     int64 // the order in which code has set timers, for example
	begin   func()
}

// The stages of an instant. Timers come after the events of the cluster.
const (
	codeRuns      uint8 = iota
	requestsLeave       // the transports send the requests of this instant
	processStarts = cluster.ClientCode + iota
	timerFires
	sleeperWakes
)

// contextEnded is the kind of a turn for a goroutine that woke because a context has ended.
// That may have woken others too, which would race. So they continue one by one, after all
// others.
const contextEnded history.EventKind = 255

// Run implements world.Driver.
func (d *driver) Run(loop, cleanUp func()) (err error) {
	if d.w.Scenario.Lock.Kind == scenario.KindFlawed {
		return fmt.Errorf("sim: scenario %q: lock.kind: %q cannot run in a bubble; there it may be \"redlock\"", d.w.Scenario.Name, scenario.KindFlawed)
	}
	defer func() {
		if recover() != nil {
			left := world.Stacks(func(head, _ string) bool { return strings.Contains(head, "synctest bubble") })
			err = fmt.Errorf("%w. It waits here:\n%s", ErrLeft, strings.Join(left, "\n\n"))
		}
	}()
	synctest.Test(d.t, func(t *testing.T) {
		seed(t)
		d.start = time.Now()
		d.ended, d.news = make(chan struct{}), make(chan struct{}, 1)
		d.alarm = time.NewTimer(time.Hour)
		defer d.alarm.Stop()
		d.turns, d.notes = nil, nil
		d.late.Store(0)
		d.connect()
		loop()
		d.end(cleanUp)
	})
	return nil
}

// seed makes crypto/rand repeatable until the bubble ends.
func seed(t *testing.T) {
	defer func() { _ = recover() }() // it panics in a parallel test
	cryptotest.SetGlobalRandom(t, 1)
}

// Close implements world.Driver. Nothing is left of a run.
func (d *driver) Close() {}

// end lets all goroutines end.
func (d *driver) end(cleanUp func()) {
	close(d.ended)
	d.conns.close()
	d.run(d.Now())
	go cleanUp()
	d.run(d.Now() + int64(time.Hour)) // code may sleep without a context
}

// run lets the code run until an instant.
func (d *driver) run(until int64) {
	for !d.Until(queue.Event{At: until}) {
	}
}

// Now implements world.Driver. Package time shows the true time.
func (d *driver) Now() int64 { return int64(time.Since(d.start)) }

// Until implements world.Driver.
func (d *driver) Until(next queue.Event) bool {
	synctest.Wait()
	d.mu.Lock()
	notes := d.notes
	d.notes = nil
	d.mu.Unlock()
	for _, f := range notes {
		f()
	}
	now := d.Now()
	if t, ok := d.first(now, next); ok {
		d.w.Advance(now)
		t.begin()
		synctest.Wait() // the world is the code's until then
		return false
	}
	if next.At <= now || !d.w.History.Closed && !d.w.Busy() {
		return true
	}
	d.sleep(now, next.At)
	return false
}

// first takes the first turn that comes before an event.
func (d *driver) first(now int64, next queue.Event) (t turn, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	slices.SortStableFunc(d.turns, func(a, b turn) int {
		return cmp.Or(cmp.Compare(a.stage, b.stage), cmp.Compare(a.client.ID, b.client.ID), cmp.Compare(a.process, b.process), cmp.Compare(a.what, b.what), cmp.Compare(a.about, b.about), cmp.Compare(a.nth, b.nth))
	})
	i := slices.IndexFunc(d.turns, func(t turn) bool {
		due := t.stage < cluster.ClientCode || next.At > now || next.Kind() > t.stage
		return due && (t.client.NextRun(now) == now || d.w.History.Closed)
	})
	if i < 0 {
		return t, false
	}
	t = d.turns[i]
	d.turns = slices.Delete(d.turns, i, i+1)
	return t, true
}

// sleep lets time pass until an instant. It returns earlier if a machine is no longer paused
// whose code waits for a turn, or if other code wants a turn.
func (d *driver) sleep(now, until int64) {
	d.mu.Lock()
	for i := range d.turns {
		if at := d.turns[i].client.NextRun(now); at > now {
			until = min(until, at)
		}
	}
	d.mu.Unlock()
	select {
	case <-d.news: // from before
	default:
	}
	d.alarm.Reset(time.Duration(until - now))
	select {
	case <-d.alarm.C:
	case <-d.news:
	}
}

// enqueue adds a turn that is to come.
func (d *driver) enqueue(t turn) {
	d.mu.Lock()
	d.turns = append(d.turns, t)
	d.mu.Unlock()
	d.wake()
}

// atRest makes Until call f when all goroutines wait.
func (d *driver) atRest(f func()) {
	d.mu.Lock()
	d.notes = append(d.notes, f)
	d.mu.Unlock()
	d.wake()
}

func (d *driver) wake() {
	select {
	case d.news <- struct{}{}:
	default:
	}
}

// maxLate is how often code may use the world after its context has ended, for example to release locks.
const maxLate = 5000

// Enter implements world.Driver. After the end of a context, waits take no time. So code that tries again
// and again would never stop. Enter suspends it for good, and Run reports it.
func (d *driver) Enter(p *world.Process, what history.EventKind, about string) {
	if p.Context().Err() != nil && d.late.Add(1) > maxLate {
		select {}
	}
	c, n := d.w.Of(p)
	goes := make(chan struct{})
	d.enqueue(turn{stage: codeRuns, client: c, process: n, what: what, about: about, begin: func() { close(goes) }})
	<-goes
}

// Later implements world.Driver.
func (d *driver) Later(p *world.Process, f func()) {
	c, n := d.w.Of(p)
	d.enqueue(turn{stage: codeRuns, client: c, process: n, nth: d.set.Add(1), begin: f})
}

// Start implements world.Driver.
func (d *driver) Start(p *world.Process, run func()) {
	c, n := d.w.Of(p)
	d.enqueue(turn{stage: processStarts, client: c, process: n, begin: func() { d.clock(p).run(run) }})
}

// Fail implements world.Driver. It does not wait for a turn, because somebody else may wait
// for a mutex of the caller.
func (d *driver) Fail(p *world.Process, why string) {
	c, _ := d.w.Of(p)
	stack := debug.Stack()
	d.atRest(func() { d.w.Failed(c, p, why, stack) })
}

// Wait implements world.Driver.
func (d *driver) Wait(ctx context.Context, p *world.Process, t time.Duration) error {
	return d.clock(p).wait(ctx, t)
}
