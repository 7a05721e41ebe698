// Not simulated: this file starts a run and watches over it, and decides nothing in it.

package world

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/belief"
	"driftlock/sim/internal/run/calllog"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/simerr"
	"driftlock/sim/scenario"
)

// An Option changes how a scenario is run.
type Option func(*options)

type options struct {
	every    Workload
	of       map[string]Workload
	locker   func(p *Process) redlock.Locker
	panics   []func(Panic)
	driver   func(w *World) Driver
	injector func(w *World) Injector
	rules    config.Config
	most     int           // events
	patience time.Duration // stuckAfter, except in tests

	reachedMost func(expected int64) // may be nil
}

// All makes one option of several.
func All(list ...Option) Option {
	return func(o *options) {
		for _, apply := range list {
			apply(o)
		}
	}
}

// Do lets every client run w instead of its steps. Outside of a bubble, w must wait with p.Sleep: if it is
// seen in time.Sleep, the run ends with [ErrStuck].
func Do(w Workload) Option { return func(o *options) { o.every, o.rules.HasWorkload = w, w != nil } }

// DoAs lets one client run w. It does nothing if the scenario has no such client.
func DoAs(client string, w Workload) Option {
	return func(o *options) {
		if o.of == nil {
			o.of = make(map[string]Workload)
		}
		if _, isTaken := o.of[client]; isTaken {
			o.rules.Invalid = fmt.Errorf("two of the options DoAs, Host, HTTPHost and Users, or of those for a database, name the "+
				"machine %q: a machine runs one program, so use another name, or let one program do both", client)
		}
		o.of[client] = w
		o.rules.Named = append(o.rules.Named, client)
	}
}

// DoAsHost lets a host run w, and adds it to a scenario that lacks it. See simtest.Host.
func DoAsHost(name string, w Workload) Option {
	return func(o *options) {
		DoAs(name, w)(o)
		o.rules.Hosts = append(o.rules.Hosts, name)
	}
}

// LockedBy lets Process.Lock return a lock of your own.
func LockedBy(f func(p *Process) redlock.Locker) Option {
	return func(o *options) { o.locker, o.rules.HasOwnLocker = f, f != nil }
}

// OnPanic calls f when a process panics, before Run passes the panic on. A search may call it from
// several goroutines.
func OnPanic(f func(Panic)) Option {
	return func(o *options) {
		if f != nil {
			o.panics = append(o.panics, f)
		}
	}
}

// DrivenBy lets another Driver run the code of the clients.
func DrivenBy(f func(w *World) Driver) Option { return func(o *options) { o.driver = f } }

// workload returns the code that a client runs.
func (o *options) workload(c *scenario.Client) Workload {
	if c.Host || slices.Contains(o.rules.Hosts, c.Name) {
		return hosted(o.of[c.Name])
	}
	if w := o.of[c.Name]; w != nil {
		return w
	}
	if o.every != nil {
		return o.every
	}
	return steps
}

// A Runner runs one scenario after another, and keeps its memory. Only one goroutine may use it at a
// time.
type Runner struct {
	opts options
	w    *World
	last *history.History
}

// NewRunner returns a Runner whose worlds get these parts. [DrivenBy] replaces the driver. Package runner calls it.
func NewRunner(driver func(*World) Driver, injector func(*World) Injector, opts ...Option) *Runner {
	r := &Runner{opts: options{driver: driver, injector: injector, most: MaxEvents, patience: stuckAfter}}
	for _, f := range opts {
		f(&r.opts)
	}
	return r
}

// Close ends the coroutines.
func (r *Runner) Close() {
	if r.w != nil {
		r.w.driver.Close()
		r.w = nil
	}
}

// keepEvents is for how many events a Runner always keeps the memory.
const keepEvents = 4096

// oversized reports whether a history has much more memory than its run needed. If a Runner kept that, the
// memory of a search would grow with its longest run.
func oversized(h *history.History) bool { return cap(h.All) > max(keepEvents, 8*len(h.All)) }

// ErrNothingToRun is the error of a run that would pass without having tested anything.
var ErrNothingToRun = errors.New("no client has steps or code, so nothing would run: pass the workload " +
	"(the scenarios of sim.Service and of ForWorkload have no steps)")

// Run runs a scenario to its end. A violation is no error: the verdict tells of it. Run passes on a panic of a process, and
// also runtime.Goexit, which t.FailNow calls. The history is valid until the next call.
func (r *Runner) Run(sc scenario.Scenario) (*history.History, error) {
	if err := r.opts.rules.Invalid; err != nil {
		return nil, err
	}
	w := r.w
	r.w, r.last = nil, nil // a run that ends badly leaves nothing to use again
	if w != nil && oversized(&w.History) {
		w.driver.Close()
		w = nil
	}
	if w == nil {
		w = r.newWorld()
	}
	w.Scenario = r.opts.rules.WithHosts(sc)
	if err := w.Scenario.Check(); err != nil {
		r.w = w
		return nil, err
	}
	if w.runsSteps && len(w.Scenario.Nodes) == 0 { // the format allows that for a test's own code
		r.w = w
		return nil, errors.New(`nodes: the clients' steps use a lock, which needs a server: add one, such as {"name": "A"}`)
	}
	hasSteps := func(c scenario.Client) bool { return len(c.Steps) > 0 }
	if r.opts.every == nil && r.opts.of == nil && !slices.ContainsFunc(w.Scenario.Clients, hasSteps) {
		r.w = w
		return nil, ErrNothingToRun
	}
	w.reset(r.opts.most)
	if err := r.drive(w); w.adoptsRegistry(err) {
		w.driver.Close()
		w.rules.Output.Notes.Reset()
		return r.Run(sc)
	} else if err != nil {
		return nil, err
	}
	r.last = &w.History
	if !w.ending.stopped {
		r.w = w
		return r.last, nil
	}
	w.driver.Close()
	if w.ending.failure == nil {
		runtime.Goexit()
	}
	for _, notify := range r.opts.panics {
		notify(*w.ending.failure)
	}
	panic(w.ending.failure.Value)
}

// adoptsRegistry reports whether a run has failed in a shared package, of which programs now have their own variables.
func (w *World) adoptsRegistry(err error) bool {
	if w.rules.Variables == nil {
		return false
	}
	if limit, ok := errors.AsType[*callsite.StackError](err); ok && errors.Is(err, simerr.ErrLimit) {
		return w.rules.Variables.Adopt(limit, limit.Traces)
	}
	return err == nil && w.ending.failure != nil && w.rules.Variables.Adopt(w.ending.failure.Value, w.ending.failure.Stack)
}

func (r *Runner) newWorld() *World {
	w := &World{Cluster: new(cluster.Cluster), locker: r.opts.locker, rules: r.opts.rules, runsSteps: r.Steps()}
	w.resources.fences, w.rules.Output.RedlockOwners = map[string]uint64{}, new(sync.Map)
	w.beliefs = belief.NewTracker(w.Cluster)
	w.driver = withDefaults(r.opts.driver(w))
	w.CallLog, w.injector = calllog.New(), r.opts.injector(w)
	w.watchdog.patience, w.watchdog.interrupt = r.opts.patience, w.interruptIfAsked
	w.watchdog.advice = w.ifClockBlocks
	w.watchdog.sleepIsReal = w.onCoroutines() && !r.Steps()
	w.limits.atOneInstant = maxAtOneInstant
	if r.Steps() { // they end by themselves, however many share an instant
		w.limits.atOneInstant = MaxEvents
	}
	return w
}

// drive runs the world on another goroutine, and watches it. Of several errors it returns the first, because
// code that is ended halfway may well panic, hang or be left over.
func (r *Runner) drive(w *World) (failure error) {
	for _, name := range w.rules.StoreNames() {
		release, err := w.rules.Stores[name].Reserve()
		if err != nil {
			return err
		}
		defer func() {
			if err := release(); err != nil { // the code's own failure may follow from it
				failure, r.last = err, nil
			}
		}()
	}
	defer w.driver.Reserve()()
	w.driver.OnStep(func() { w.watchdog.pulse.Add(1) })
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done) // a process may end the goroutine
		defer w.runsDone.Add(1)
		err = w.driver.Run(func() { w.loop(r.opts.workload) }, w.cleanUp)
	}()
	if stuck := w.watchdog.watch(done); stuck != nil {
		w.abort(stuck)
		return *w.ending.aborted.Load()
	}
	if r.opts.reachedMost != nil && w.History.Len() == r.opts.most {
		r.opts.reachedMost(w.History.Expected())
	}
	w.CallLog.Locate(&w.History, w.rules.Output.Notes)
	if aborted := w.ending.aborted.Load(); aborted != nil {
		w.driver.Close()
		r.last = &w.History
		return *aborted
	}
	if w.ending.failure != nil {
		return nil // Run passes the panic on
	}
	r.last = &w.History
	if w.ending.failedNow.Load() && errors.Is(err, simerr.ErrLeft) {
		return nil
	}
	return err
}

// Steps reports whether all clients run the steps of their scenario.
func (r *Runner) Steps() bool { return r.opts.every == nil && r.opts.of == nil && r.opts.locker == nil }

// History returns the history of the last run, even if that ended with a panic or an error. It is nil if the
// scenario is not valid, or if the code is stuck outside of the simulation.
func (r *Runner) History() *history.History { return r.last }

// WorkloadOf returns the workload of an option Do. So the packages beside sim can convert a sim.Workload.
func WorkloadOf(do Option) Workload {
	var o options
	do(&o)
	return o.every
}
