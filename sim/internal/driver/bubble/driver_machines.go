package bubble

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/sim/internal/base/prng"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/goruntime/debugger"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/inject"
	"driftlock/sim/internal/run/inputs"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/queue"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
	"driftlock/sim/internal/usercode/variables"
	"driftlock/sim/scenario"
)

// A machineDriver runs code in a binary that "replay test" has built. Each goroutine is on a machine, and one runs
// at a time.
type machineDriver struct {
	core
	fleet  *fleet
	peers  *peers // nil until code listens, or dials a machine
	onStep func()

	printers callsite.Printers

	variables *variables.Set // that each program has for itself, or nil
}

var (
	_ driver              = (*machineDriver)(nil)
	_ world.MachineDriver = (*machineDriver)(nil)
)

// Run implements world.Driver.
func (d *machineDriver) Run(loop, cleanUp func()) error {
	if d.variables != nil { // sim.Run gets here without simtest's check of the options
		if err := variables.CheckGo(); err != nil {
			return err
		}
	}
	var failure error
	_, err := d.inBubble(func(*testing.T) {
		d.fleet = &fleet{Scheduler: scheduler.New(d.w.Scenario.Seed)}
		if service := d.w.Scenario.Service; service != nil {
			d.fleet.ExpectSpin(service.SpinsIn)
		}
		if mode := d.w.Rules().Mode; mode != nil {
			d.fleet.ExpectEndless(mode.EndlessIn)
		}
		if mode := d.w.Rules().Mode; mode != nil && mode.Gauge != nil {
			d.fleet.FindBusiest(&mode.Gauge.WantsBusiest)
			mode.Gauge.Run.Store(new(config.Running(d.fleet.Scheduler)))
		}
		if own := d.variables; own != nil {
			d.fleet.SetVariables(own.Variables, own.Copied)
		}
		d.addMachines()
		d.begin()
		d.peers = nil
		untilAborted(loop)
		d.w.Rules().Output.Notes.SetLoop(d.fleet.Loop()) // a loop that begins later may be due to the end of the run
		d.peers.end()
		d.end()
		d.cleanUp(cleanUp)
		failure = d.fleetError() // it has the stacks of the goroutines that are left
		d.fleet.Discard()
	})
	return cmp.Or(err, failure)
}

// Now implements world.Driver.
func (d *machineDriver) Now() int64 { return d.fleet.Now() }

// Enter implements world.Driver.
func (d *machineDriver) Enter(p *world.Process, what history.EventKind, about string) {
	d.limitLateCalls(p)
	if scheduler.Current() == nil || d.isInFake() { // so the function of a fake waits here in both drivers
		d.awaitTurn(p, what, about)
		return
	}
	d.fleet.Yield() // the caller is the only goroutine that runs, and the seed decides the order
}

// Start implements world.Driver.
func (d *machineDriver) Start(p *world.Process, run func()) {
	c, _ := d.w.Of(p)
	d.addMachines()
	d.core.Start(p, d.fleet.counted(c, run))
}

// Fail implements world.Driver.
func (d *machineDriver) Fail(p *world.Process, why string) {
	c, _ := d.w.Of(p)
	if !d.IgnoresFailure() {
		d.fail(c, p, why)
	}
}

func (d *machineDriver) spawn(c *cluster.Client, p *world.Process, f func()) {
	d.fleet.clients[c.Slot].Go(d.process(c, p), f)
}

func (d *machineDriver) awaitRest() {
	if !d.fleet.Settled() {
		synctest.Wait()
	}
}

// resume returns at once, because on machines the seed decides the order.
func (d *machineDriver) resume(*cluster.Client, int64) {}

// awaitTimers returns at once, because on machines the seed decides the order.
func (d *machineDriver) awaitTimers(time.Time) {}

// nextRun lets code run after the end, so that its goroutines return. Crashed machines wait until they unwind.
func (d *machineDriver) nextRun(c *cluster.Client, now int64) int64 {
	at := c.NextRun(now)
	if staysDown := at == scenario.Never && !d.fleet.unwinds; d.w.History.Closed && !staysDown {
		return now
	}
	return at
}

// timeOf gives the time a monotonic reading, as in production, because code may pass it to package time, as in
// context.WithDeadline. Then the error of the wall clock does not count.
func (d *machineDriver) timeOf(c *cluster.Client, reading int64) time.Time {
	t := d.w.ClockTime(c, d.Now(), reading)
	if machine.ClockOf(&d.w.Scenario, c.ID) == scenario.Wall {
		return t
	}
	return scheduler.WithMonotonic(t, d.programNumber(c))
}

// programNumber returns the scheduler.Config.Program of a client. Only the clients of a service are separate programs:
// their goroutines may switch at a mutex, their times compare by wall clock, and generators of math/rand that were
// created before the run follow the seed.
func (d *machineDriver) programNumber(c *cluster.Client) int {
	if !rules.IsService(&d.w.Scenario) {
		return 0
	}
	return 1 + c.Slot
}

// A fleet has the machines of a run.
type fleet struct {
	*scheduler.Scheduler
	clients  []*scheduler.Machine
	servers  map[int]*scheduler.Machine // those that have run the function of a fake
	programs []*program                 // of each client
	cleaners []*scheduler.Machine       // run the functions given to Cleanup, also for a client that has crashed
	checking []*scheduler.Machine       // those on which a check has begun
	unwinds  bool                       // the run is over, and even crashed machines run, so that their goroutines end
	working  []*atomic.Int64            // processes of each client that have not returned
	cleaning atomic.Bool                // the functions given to Cleanup have not returned
	logged   lastLines
	timers   map[string][]notes.Timer // by the goroutine that has set them, until a silence begins
}

// addMachines gives each client that has none yet a machine. A program that starts again gets a new one with the
// same name and clocks, so it has no goroutine or timer of its predecessor.
func (d *machineDriver) addMachines() {
	f := d.fleet
	for _, c := range d.w.Clients[len(f.clients):] {
		f.working, f.programs = append(f.working, new(atomic.Int64)), append(f.programs, d.newProgram(c))
		f.clients = append(f.clients, f.Add(scheduler.Config{
			Name:      c.Conf.Name,
			Seed:      prng.Key(d.w.Scenario.Seed, prng.ProcessRand, uint64(c.Slot), 0, 1),
			Wall:      &c.Wall,
			Mono:      c.Clock(scenario.Monotonic),
			Boot:      &c.Boot,
			NextRun:   func(now int64) int64 { return d.nextRun(c, now) },
			Program:   d.programNumber(c),
			LongTimer: d.watchedTimer(),
			OnWakeup:  func(now int64) { d.w.Rules().Output.Notes.AddWakeup(c.ID, now) },
			OnTimers:  func() { d.w.Rules().Output.Notes.FireTimers(c.ID) },
			Watcher:   inject.Of(d.w).Watcher(c),

			SharesProcessID: d.w.Rules().SharesProcessID && !c.Conf.Host,
		}))
	}
}

// counted returns the code of a process, which counts as working until it ends.
func (f *fleet) counted(c *cluster.Client, run func()) func() {
	working := f.working[c.Slot]
	return func() {
		working.Add(1)
		defer working.Add(-1)
		run()
	}
}

// stepsPerTurn is how many steps count as one turn of the world's loop. So in a loop without events the
// scheduler, which can name the goroutine, reaches its limit before the world does.
const stepsPerTurn = 16

// runCode runs a few steps.
func (d *machineDriver) runCode(now int64, next queue.Event) (ran bool) {
	for _, t := range d.takeOverdue(now) {
		d.fleet.clients[t.client.Slot].FireOverdue(t.begin)
	}
	events := d.w.History.Len()
	for range stepsPerTurn {
		if !d.step(now, next) {
			break
		}
		ran = true
		if d.w.History.Len() != events { // the run may have failed, or have another next event
			break
		}
	}
	return ran
}

// step does the first that is possible of: a turn of the stages beforeGoroutines, a runnable
// goroutine, another turn, the timers of package time, and a goroutine that is preempted.
func (d *machineDriver) step(now int64, next queue.Event) bool {
	d.abortOnError()
	if d.runTurn(now, next, beforeGoroutines) {
		return true
	}
	if d.fleet.Step() {
		d.afterStep()
		return true
	}
	if d.runTurn(now, next, anyStage) || precedes(sleeperWakes, now, next) && d.fleet.FireTimers() {
		return true
	}
	if endsInstant := next.At > now || d.w.History.Closed; endsInstant && d.fleet.EndPreemption() {
		d.afterStep()
		return true
	}
	return false
}

func (d *machineDriver) afterStep() {
	d.onStep()
	d.settle()
	d.abortOnError()
}

// beforeGoroutines lets what a goroutine has left to Later precede its next step, and all processes
// compete from their first step on.
func beforeGoroutines(stage uint8) bool { return stage == codeRuns || stage == processStarts }

// sleep lets time pass until an instant, or until a machine has something to do.
func (d *machineDriver) sleep(_, until int64) {
	if !d.w.History.Closed {
		if len(d.fleet.checking) == 0 { // a check may use the client of a program that has crashed in it, and is then not judged
			d.fleet.CheckMutexes()
		}
		d.abortOnError()
	}
	until = min(until, d.fleet.Next())
	d.fleet.Advance(until)
	d.w.Advance(until)
}

// IgnoresFailure reports whether a failure of the calling goroutine does not count: it follows from a limit of
// the simulator, or its machine has crashed and only unwinds.
func (d *machineDriver) IgnoresFailure() bool {
	m := scheduler.Current()
	if m == nil {
		return false
	}
	d.fleet.Acquire()
	return d.fleet.Err() != nil || d.stoppedForGood(m)
}

// OnStep lets the watchdog see progress within a turn of the world's loop, and after its end.
func (d *machineDriver) OnStep(f func()) { d.onStep = f }

// Visit is called by the world to end the context of a process.
func (d *machineDriver) Visit(p *world.Process, f func()) {
	c, _ := d.w.Of(p)
	d.fleet.clients[c.Slot].Visit(d.process(c, p), f)
}

// Stacks is called for a report.
func (d *machineDriver) Stacks(c *cluster.Client) string {
	return d.fleet.Left(func(m *scheduler.Machine) bool { return m == d.fleet.clients[c.Slot] })
}

// TrueTime is called by Process.Holds.
func (d *machineDriver) TrueTime(t time.Time) (int64, bool) { return scheduler.TrueTime(t) }

// aborted is the panic with which Until leaves the loop of the world.
type aborted struct{}

// abortOnError ends a run that cannot be judged any more.
func (d *machineDriver) abortOnError() {
	if d.fleet.Err() != nil && !d.w.History.Closed {
		d.w.Cluster.Break().Pass(debugger.FirstFault)
		panic(aborted{})
	}
}

// untilAborted calls loop.
func untilAborted(loop func()) {
	defer func() {
		if v := recover(); v != nil && v != (aborted{}) {
			panic(v)
		}
	}()
	loop()
}

// fleetError returns the error of a run on machines.
func (d *machineDriver) fleetError() error {
	f := d.fleet
	if errors.Is(f.Err(), scheduler.ErrLimit) {
		return f.Err()
	}
	if f.Err() != nil {
		return fmt.Errorf("%w: %w", world.ErrTooLong, f.Err())
	}
	if d.returned() { // a real program ends then, whatever its other goroutines wait for
		return nil
	}
	return leftError(f.Left(func(m *scheduler.Machine) bool { return !d.stoppedForGood(m) }))
}

// A process implements scheduler.Process.
type process struct {
	d       *machineDriver
	client  *cluster.Client
	p       *world.Process // nil: the client's transport, which does not dial
	program *program       // the client's; in a check, that which has registered it
	serves  *socket        // from which the goroutine, or the one that started it, has last read a request
	action  *inputs.Step   // that the goroutine runs, or in which it was started
}

// Panicked implements scheduler.Process.
func (p process) Panicked(value any) {
	if !p.d.IgnoresFailure() {
		p.d.fail(p.client, p.p, value)
	}
}
