package bubble

import (
	"fmt"
	"reflect"
	"sync/atomic"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/prng"
	"driftlock/sim/internal/base/tape"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
	"driftlock/sim/scenario"
)

// This file has the server's side of sim.Call: it runs the user's function when the request arrives.

// fakes is what a run knows about the calls of fakes.
type fakes struct {
	running atomic.Pointer[runningFake] // nil: none
	idle    chan func(goroutine string) // in an ordinary build, a goroutine waits here for the next function
	calls   int
}

// A runningFake is the call whose function is running.
type runningFake struct {
	world.ServedCall
	goroutine string
}

// ServedCall implements world.GoroutineDriver.
func (d *core) ServedCall() *world.ServedCall {
	if !d.isInFake() {
		return nil
	}
	return &d.fakes.running.Load().ServedCall
}

// isInFake reports whether the caller runs the function of a call. That may have woken other goroutines, which do not.
func (d *core) isInFake() bool {
	running := d.fakes.running.Load()
	return running != nil && running.goroutine == callsite.Goroutine()
}

// serve is the Serve of the call's stream.
func (c *fakeCall) serve(server int, _ uint32, data []byte) ([]byte, []history.Event) {
	w := c.d.w
	c.hasArrived = true
	if w.Servers[server].Refusal(w.Now) != "" {
		c.failure = c.resetError()
		c.peer.Replied(history.Postponed, "unavailable")
		return data, nil
	}
	result, err := c.runAside()
	switch value := reflect.ValueOf(result); {
	case c.failure != nil:
	case err != nil:
		c.peer.Refused(shortened(fmt.Sprint("error: ", err)))
	case !value.IsValid() || value.Type().Size() == 0: // the operation has no result
		c.peer.Replied(history.Succeeded, "OK")
	case value.IsZero():
		c.peer.Replied(history.Nothing, shortened(tape.Brief(result)))
	default:
		c.peer.Replied(history.Succeeded, shortened(tape.Brief(result)))
	}
	return data, nil
}

// runAside runs the function on a goroutine of its own, because the simulator's must outlive a panic, a FailNow or a wait in it.
// If the function does not return, the call gets a failure.
func (c *fakeCall) runAside() (any, error) {
	type ending struct {
		result      any
		err         error
		hasReturned bool
	}
	ended := make(chan ending, 1)
	c.d.driver.runOnServer(c.at, c.p, func(goroutine string) {
		var e ending
		defer func() { ended <- e }()
		defer c.failOnPanic()
		e.result, e.err = c.run(goroutine)
		e.hasReturned = true
	})
	c.d.fakes.running.Store(nil)

	select {
	case e := <-ended:
		if !e.hasReturned {
			c.failure = fmt.Errorf("sim: the fake on %s has failed", c.Server)
		}
		return e.result, e.err
	default:
		c.failure = c.misused("the function waits, as it does in p.Sleep, p.Critical or another sim.Call. " +
			"It must return at once, so move that wait before or after the call")
		return nil, nil
	}
}

// failOnPanic is deferred.
func (c *fakeCall) failOnPanic() {
	if v := recover(); v != nil {
		client, _ := c.d.w.Of(c.p)
		c.d.fail(client, c.p, v)
	}
}

// serveCheck runs the function for a check of the test, which has exclusive access to the world.
func (c *fakeCall) serveCheck() {
	defer c.d.endTurn()
	defer c.d.fakes.running.Store(nil)
	_, _ = c.run(callsite.Goroutine()) // sim.Call has the results too
}

// run runs the function on the calling goroutine. Like a time from a real store, its argument has no monotonic reading.
func (c *fakeCall) run(goroutine string) (any, error) {
	w := c.d.w
	served := world.ServedCall{Request: c.request, Server: c.at}
	c.d.fakes.running.Store(&runningFake{served, goroutine})
	wall := w.Servers[w.Scenario.Server(c.at)].Wall.At(c.d.driver.Now())
	return c.Serve(time.Unix(0, arith.Epoch(w.Scenario.Date)+wall).UTC())
}

// runOnServer uses one goroutine again and again, so that it needs only one stack trace for its ID.
func (d *bubbleDriver) runOnServer(_ int, _ *world.Process, f func(goroutine string)) {
	select {
	case d.fakes.idle <- f:
	default:
		go serveFakes(f, d.fakes.idle, d.ended)
	}
	d.awaitRest()
}

func serveFakes(f func(goroutine string), next <-chan func(goroutine string), ended <-chan struct{}) {
	id := callsite.Goroutine()
	for {
		f(id)
		select {
		case f = <-next:
		case <-ended:
			return
		}
	}
}

// runOnServer puts f on a machine, so that its maps and random numbers follow the seed. It sees the package variables of
// its caller, among which are the errors that it may return.
func (d *machineDriver) runOnServer(at int, caller *world.Process, f func(goroutine string)) {
	client, _ := d.w.Of(caller)
	d.serverOfFakes(at).RunAtOnce(d.process(client, caller), func() { f(callsite.Goroutine()) })
}

// serverOfFakes returns the machine of a server. It is added on first use, so that it changes no run without a fake.
func (d *machineDriver) serverOfFakes(at int) *scheduler.Machine {
	f, sc := d.fleet, &d.w.Scenario
	if f.servers[at] != nil {
		return f.servers[at]
	}
	server := d.w.Servers[sc.Server(at)]
	config := scheduler.Config{
		Name:    sc.Nodes[at].Name,
		Seed:    prng.Key(sc.Seed, prng.ProcessRand, uint64(at), 0, 2),
		Wall:    &server.Wall,
		Mono:    server.Clock(scenario.Monotonic),
		Boot:    &server.Boot,
		NextRun: func(now int64) int64 { return now }, // no request arrives while the server is stopped
	}
	if rules.IsService(sc) {
		config.Program = 1 + len(d.transports) + at // above those of the clients
	}
	if f.servers == nil {
		f.servers = map[int]*scheduler.Machine{}
	}
	f.servers[at] = f.Add(config)
	return f.servers[at]
}
