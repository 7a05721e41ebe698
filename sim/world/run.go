// Not simulated: this file starts a run and watches over it, and decides nothing in it.

package world

import (
	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/cluster"
	"driftlock/sim/history"
	"driftlock/sim/internal/rules"
	"driftlock/sim/scenario"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"time"
)

// An Option changes how a scenario is run.
type Option func(*options)

type options struct {
	every    Workload
	of       map[string]Workload
	locker   func(p *Process) redlock.Locker
	panics   func(Panic)
	driver   func(w *World) Driver
	rules    rules.Rules
	most     int           // events
	patience time.Duration // stuckAfter, except in tests
}

// Do lets every client run w instead of its steps.
func Do(w Workload) Option { return func(o *options) { o.every = w } }

// DoAs lets one client run w. It does nothing if the scenario has no such client.
func DoAs(client string, w Workload) Option {
	return func(o *options) {
		if o.of == nil {
			o.of = make(map[string]Workload)
		}
		o.of[client] = w
	}
}

// LockedBy lets Process.Lock return a lock of your own.
func LockedBy(f func(p *Process) redlock.Locker) Option {
	return func(o *options) { o.locker = f }
}

// OnPanic calls f when a process panics, before Run passes the panic on. A search may call it from
// several goroutines.
func OnPanic(f func(Panic)) Option { return func(o *options) { o.panics = f } }

// DrivenBy lets another Driver run the code of the clients.
func DrivenBy(f func(w *World) Driver) Option { return func(o *options) { o.driver = f } }

// workload returns the code that a client runs.
func (o *options) workload(client string) Workload {
	if w := o.of[client]; w != nil {
		return w
	}
	if o.every != nil {
		return o.every
	}
	return steps
}

// Run runs a scenario to its end. A broken promise is no error: the verdict tells of it. Run passes on
// a panic of a process, and also runtime.Goexit, which t.FailNow calls.
func Run(sc scenario.Scenario, opts ...Option) (*history.History, error) {
	r := NewRunner(opts...)
	defer r.Close()
	return r.Run(sc)
}

// A Runner runs one scenario after another, and keeps its memory. Only one goroutine may use it at a
// time.
type Runner struct {
	opts  options
	w     *World
	last  *history.History
	pulse atomic.Uint64
}

// NewRunner returns a Runner. Close it when you don't need it any more.
func NewRunner(opts ...Option) *Runner {
	r := &Runner{opts: options{driver: newCoroutines, most: maxEvents, patience: stuckAfter}}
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

// ErrStuck means that a process waits for something that is not part of the simulation.
var ErrStuck = errors.New("sim: some code waits for something outside of the simulation")

// mayWait says what a process may wait for.
const mayWait = "it may wait with p.Sleep and for p.Context(), and in tests with package simtest also for package time and for channels made there. It may not wait for t.Context(), a real connection, a file or a process, or while it holds a mutex that others want"

// stuckAfter is how long, in real time, nothing may happen in a run. It is long because a busy machine
// may take seconds.
const stuckAfter = 10 * time.Second

// ErrTooLong means that a run would never end, for example because its code reads the clock in a loop.
var ErrTooLong = errors.New("sim: the run is too long")

// maxEvents is how many events a run may have. They take about 600 MB.
const maxEvents = 10_000_000

// keepEvents is how many events a run may have if its memory is to be used again. Otherwise the memory
// of a search would grow with its longest run.
const keepEvents = 4096

// Run runs a scenario, as the function Run does. The history is valid until the next call.
func (r *Runner) Run(sc scenario.Scenario) (*history.History, error) {
	w := r.w
	r.w, r.last = nil, nil // a run that ends badly leaves nothing to use again
	if w != nil && len(w.History.All) > keepEvents {
		w.driver.Close()
		w = nil
	}
	if w == nil {
		w = &World{Cluster: new(cluster.Cluster), locker: r.opts.locker, rules: r.opts.rules}
		w.driver = r.opts.driver(w)
	}
	w.Scenario = sc
	if err := w.Scenario.Check(); err != nil {
		r.w = w
		return nil, err
	}
	w.reset(r.opts.most)
	if err := r.drive(w); err != nil {
		return nil, err
	}
	r.last = &w.History
	if !w.stopped {
		r.w = w
		return r.last, nil
	}
	w.driver.Close()
	switch {
	case w.failure != nil:
		if r.opts.panics != nil {
			r.opts.panics(*w.failure)
		}
		panic(w.failure.Value)
	case !w.History.Full:
		runtime.Goexit()
	}
	return nil, fmt.Errorf("%w: at true time %v it has more than %d events, or true time stands still", ErrTooLong, clock.Duration(w.Now), w.History.Most)
}

// drive runs the world on another goroutine, and watches it.
func (r *Runner) drive(w *World) error {
	done := make(chan error, 1)
	go func() {
		var err error
		defer func() { done <- err }() // a process may end the goroutine
		if err = w.driver.Run(func() { w.loop(r.opts.workload, r.ping) }, w.cleanUp); w.failure != nil {
			err = nil // the panic matters more
		}
	}()
	return r.watch(done)
}

// ping tells watch that something happens.
func (r *Runner) ping() { r.pulse.Add(1) }

// Steps reports whether all clients run the steps of their scenario.
func (r *Runner) Steps() bool { return r.opts.every == nil && r.opts.of == nil && r.opts.locker == nil }

// History returns the history of the last run, even if that ended with a panic; nil after an error.
func (r *Runner) History() *history.History { return r.last }

// watch waits for the end of a run, or until nothing has happened for too long.
func (r *Runner) watch(done chan error) error {
	for {
		beat := r.pulse.Load()
		select {
		case err := <-done:
			return err
		case <-time.After(r.opts.patience):
		}
		if r.pulse.Load() == beat {
			return fmt.Errorf("%w (%s):\n%s", ErrStuck, mayWait, strings.Join(Stacks(stuck), "\n\n"))
		}
	}
}

// stuck reports whether a goroutine is a process that does not wait for the simulator.
func stuck(head, stack string) bool {
	return strings.Contains(stack, "world.(*coroutine).work(") && !strings.Contains(head, "[coroutine") ||
		strings.Contains(head, "synctest bubble") && !strings.Contains(head, "durable") && !strings.Contains(stack, "world.(*World).loop(")
}

// Stacks returns the stacks of some goroutines. Is gets the first line of a stack, and the whole.
func Stacks(is func(head, stack string) bool) (stacks []string) {
	for g := range strings.SplitSeq(string(allStacks()), "\n\n") {
		if head, _, _ := strings.Cut(g, "\n"); is(head, g) {
			stacks = append(stacks, g)
		}
	}
	return stacks
}

// allStacks returns the stacks of all goroutines.
func allStacks() []byte {
	for size := 1 << 20; ; size *= 4 {
		buf := make([]byte, size)
		if n := runtime.Stack(buf, true); n < size || size >= 1<<30 {
			return buf[:n]
		}
	}
}
