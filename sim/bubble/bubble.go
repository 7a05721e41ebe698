// Package bubble runs services in the simulator as they are: with goroutines, channels,
// package time, and clients of Redis that connect by themselves. Package simtest has it
// ready for use.
//
// Each run happens in a bubble of package testing/synctest, from the year 2000 on. Process.Clock is the
// clock of the machine, which may be wrong.
//
// Under "go test", package time shows the true time, and goroutines run in parallel. Nothing in a run
// may depend on which is the first, so each waits for its turn before it uses a lock, a connection or a
// resource. A turn begins when all goroutines are blocked, and the order of the turns depends only on
// what they are for. A paused or crashed machine gets no turn, but code that package time wakes runs
// until it needs one.
//
// Under "replay test", each goroutine is on its client's machine: package time shows that machine's
// clocks, one goroutine runs at a time, and none while its machine is stopped. See
// docs/unmodified-code.md.
package bubble

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/simerr"
	"driftlock/sim/queue"
	"driftlock/sim/scenario"
	"driftlock/sim/world"
)

// In makes runs happen in bubbles. The servers speak a protocol, which newProtocol returns for each.
func In(t *testing.T, newProtocol func() Protocol) world.Option {
	return world.DrivenBy(func(w *world.World) world.Driver {
		return &driver{w: w, t: t, newProtocol: newProtocol}
	})
}

// ErrLeft means that goroutines were left at the end of a run.
var ErrLeft = simerr.ErrLeft

func leftError(stacks string) error { return fmt.Errorf("%w. It waits here:\n%s", ErrLeft, stacks) }

// A driver makes one run at a time.
type driver struct {
	w           *world.World
	t           *testing.T
	newProtocol func() Protocol

	start      time.Time           // when true time was 0
	ended      chan struct{}       // closed at the end
	transports []redlock.Transport // of each client
	conns      *connections
	fleet      *fleet // nil under "go test"
	onStep     func()

	alarm   *time.Timer   // ends the sleep of the driver
	wakeup  chan struct{} // ends it earlier; has room for one
	asleep  atomic.Bool
	settled bool // no goroutine can have woken since the driver last waited for them

	sequence         atomic.Int64 // numbers timers, and calls of Later and Go
	callsAfterCancel atomic.Int64 // of Enter, after the contexts had ended

	mu     sync.Mutex // guards the rest, and the state of all timers
	turns  []turn     // to come, in order
	timers timerHeap  // that are not due yet
	onIdle []func()   // to be called when all goroutines are blocked
}

// Run implements world.Driver.
func (d *driver) Run(loop, cleanUp func()) (err error) {
	if d.w.Scenario.Lock.Kind == scenario.KindFlawed {
		return fmt.Errorf(`sim: scenario %q: lock.kind: %q cannot run in a bubble; there it may be "redlock"`,
			d.w.Scenario.Name, scenario.KindFlawed)
	}
	defer func() {
		left := recover() != nil
		if d.fleet != nil {
			err = d.fleetError()
		} else if left {
			stacks := world.Stacks(func(head, _ string) bool { return strings.Contains(head, "synctest bubble") })
			err = leftError(strings.Join(stacks, "\n\n"))
		}
	}()
	synctest.Test(d.t, func(t *testing.T) {
		if d.fleet = d.newFleet(); d.fleet == nil {
			seed(t)
		}
		d.start = time.Now()
		d.ended, d.wakeup = make(chan struct{}), make(chan struct{}, 1)
		d.alarm = time.NewTimer(time.Hour)
		defer d.alarm.Stop()
		d.turns, d.timers, d.onIdle = nil, nil, nil
		d.callsAfterCancel.Store(0)
		d.connect()
		untilAborted(loop)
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
	d.settled = false
	close(d.ended)
	d.conns.close()
	d.run(d.Now())
	if d.fleet != nil {
		d.cleanUpOnMachines(cleanUp)
		return
	}
	go cleanUp()
	d.run(d.Now() + int64(time.Hour)) // code may sleep without a context
}

// run lets the code run until an instant.
func (d *driver) run(until int64) {
	for !d.Until(queue.Event{At: until}) {
	}
}

// Now implements world.Driver.
func (d *driver) Now() int64 {
	if d.fleet != nil {
		return d.fleet.Now()
	}
	return int64(time.Since(d.start))
}

// Until implements world.Driver.
func (d *driver) Until(next queue.Event) bool {
	d.settle()
	now := d.Now()
	if d.runCode(now, next) {
		return false
	}
	if finished := !d.w.History.Closed && !d.w.Busy(); finished || next.At <= now {
		d.settled = false // the caller's event may wake goroutines
		return true
	}
	d.sleep(now, min(next.At, d.nextTurn(now)))
	return false
}

// settle waits until all goroutines are blocked, and does what they have left for that moment.
func (d *driver) settle() {
	if !d.settled && (d.fleet == nil || !d.fleet.Settled()) {
		synctest.Wait()
	}
	d.settled = true
	d.mu.Lock()
	calls := d.onIdle
	d.onIdle = nil
	d.mu.Unlock()
	for _, f := range calls {
		f()
	}
}

// runCode runs some code that comes before an event, and reports whether there was any.
func (d *driver) runCode(now int64, next queue.Event) bool {
	if d.fleet != nil {
		return d.runMachines(now, next)
	}
	return d.runTurn(now, next, anyStage)
}

// sleep lets time pass until an instant. It returns earlier if package time wakes code that needs the driver.
func (d *driver) sleep(now, until int64) {
	d.settled = false
	if d.fleet != nil {
		d.advanceMachines(until)
		return
	}
	d.asleep.Store(true)
	d.alarm.Reset(time.Duration(until - now))
	select {
	case <-d.alarm.C:
	case <-d.wakeup: // if it is left from an earlier sleep, the driver only looks around once more
	}
	d.asleep.Store(false)
}

// Fail implements world.Driver. It does not wait for a turn, because somebody else may wait
// for a mutex of the caller.
func (d *driver) Fail(p *world.Process, why string) {
	c, _ := d.w.Of(p)
	d.fail(c, p, why)
}

// Wait implements world.Driver.
func (d *driver) Wait(ctx context.Context, p *world.Process, t time.Duration) error {
	return d.clock(p).wait(ctx, t)
}
