package bubble

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/queue"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// A driver is a bubbleDriver or a machineDriver. These are the methods in which they differ.
type driver interface {
	world.Driver
	world.GoroutineDriver

	// spawn runs f on a new goroutine, as code of a process or, if p is nil, of the client's transport.
	spawn(c *cluster.Client, p *world.Process, f func())

	// runOnServer runs the function of a sim.Call on another goroutine, whose ID it passes, until f ends or waits.
	runOnServer(at int, caller *world.Process, f func(goroutine string))

	// runCode runs some code that comes before an event, and reports whether there was any.
	runCode(now int64, next queue.Event) bool

	// awaitRest returns when all goroutines are blocked.
	awaitRest()

	// resume is called by code that may have woken together with other code of its client, as when one batch has the replies
	// to several calls of Acquire. They would race, for example for the lock's random numbers. So they continue one by one,
	// in the order of nth, such as a number that each has taken from core.sequence before it began to wait.
	resume(c *cluster.Client, nth int64)

	// awaitTimers is called by code that has waited with a deadline. If the deadline has passed, the code must not
	// race with the contexts that end at this instant.
	awaitTimers(deadline time.Time)

	// sleep lets time pass until an instant. It returns earlier if code needs the driver.
	sleep(now, until int64)

	// nextRun returns when code of a client may run.
	nextRun(c *cluster.Client, now int64) int64

	// enterCheck reports whether the caller is a check of the test, which then has exclusive access to the world.
	enterCheck() bool

	// timeOf returns the time that Process.Clock shows for a reading.
	timeOf(c *cluster.Client, reading int64) time.Time
}

// A core is what both drivers have: turns, timers, transports and connections. It makes one run at a time.
type core struct {
	driver   driver // that embeds it
	w        *world.World
	t        *testing.T
	requests requestCache

	ended chan struct{} // closed at the end
	conns *connections
	fakes *fakes
	mail  *postOffice // nil until code sends some

	// The transport of each client, by its Slot, which has 8 bits. Code reads its own without a turn, so a restart must
	// not move it.
	transports [1 << 8]*sharedTransport
	connected  int // how many clients have a transport

	wakeup  chan struct{} // ends the sleep of the driver; has room for one
	asleep  atomic.Bool
	spare   []func() // memory for onIdle
	settled bool     // no goroutine can have woken since the driver last waited for them

	sequence    atomic.Int64 // numbers timers, waits, and calls of Later and Go
	lateInAll   atomic.Int64 // calls after the end of a context
	slowedMains atomic.Int32 // how many processes wait for lateCallTime in their own goroutine

	mu     sync.Mutex // guards the rest, and the state of all timers
	turns  []turn     // to come, in order
	timers timerHeap  // that are not due yet
	onIdle []func()   // to be called when all goroutines are blocked
	late   map[lateCaller]lateCalls
	mains  map[*world.Process]string    // the ID of each one's goroutine
	unsent map[*world.Process][]*letter // see bubbleDriver.Post
}

// inBubble calls run in a new bubble, and reports whether goroutines were left in it.
func (d *core) inBubble(run func(t *testing.T)) (left bool, err error) {
	if d.w.Scenario.Lock.Kind == scenario.KindFlawed {
		return false, fmt.Errorf(`sim: scenario %q: lock.kind: %q cannot run in a synctest bubble; there it may be "redlock"`,
			d.w.Scenario.Name, scenario.KindFlawed)
	}
	defer func() { left = recover() != nil }()
	synctest.Test(d.t, func(t *testing.T) {
		time.Sleep(arith.DateShift(d.w.Scenario.Date))
		run(t)
	})
	return false, nil
}

// begin prepares a run, in its bubble.
func (d *core) begin() {
	d.ended, d.wakeup = make(chan struct{}), make(chan struct{}, 1)
	d.turns, d.timers, d.onIdle = nil, nil, nil
	d.late, d.mains = map[lateCaller]lateCalls{}, map[*world.Process]string{}
	d.unsent = map[*world.Process][]*letter{}
	d.lateInAll.Store(0)
	d.slowedMains.Store(0)
	d.fakes, d.mail = &fakes{idle: make(chan func(string))}, nil
	clear(d.transports[:d.connected])
	d.connected, d.conns = 0, newConnections(d)
	d.connect()
}

// end wakes the goroutines that wait for the simulator.
func (d *core) end() {
	d.settled = false
	close(d.ended)
	d.conns.close()
	d.run(d.driver.Now())
}

// Close implements world.Driver. Nothing is left of a run.
func (d *core) Close() {}

// run lets the code run until an instant.
func (d *core) run(until int64) {
	for !d.Until(queue.Event{At: until}) {
	}
}

// Until implements world.Driver.
func (d *core) Until(next queue.Event) bool {
	if d.settle() { // that may have queued an earlier event
		return false
	}
	now := d.driver.Now()
	if d.driver.runCode(now, next) {
		return false
	}
	d.settled = false // the caller's event may wake goroutines, and so may time
	if finished := !d.w.History.Closed && !d.w.Busy(); finished || next.At <= now {
		return true
	}
	d.driver.sleep(now, min(next.At, d.nextTurn(now)))
	return false
}

// settle waits until all goroutines are blocked, and does what was left for that moment, if anything.
func (d *core) settle() (didSomething bool) {
	if !d.settled {
		d.driver.awaitRest()
	}
	d.settled = true
	d.mu.Lock()
	calls := d.onIdle
	d.onIdle, d.spare = d.spare[:0], nil
	d.mu.Unlock()
	for _, f := range calls {
		f()
	}
	clear(calls)
	d.spare = calls
	return len(calls) > 0
}

// fail ends the run because of the calling goroutine. It does not wait for a turn, because another goroutine may wait
// for a mutex of the caller.
func (d *core) fail(c *cluster.Client, p *world.Process, why any) {
	stack := debug.Stack()
	d.AtRest(func() { d.w.Failed(c, p, why, stack) })
}

// Wait implements world.Driver.
func (d *core) Wait(ctx context.Context, p *world.Process, t time.Duration) error {
	return d.clock(p).wait(ctx, t)
}
