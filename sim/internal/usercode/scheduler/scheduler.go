package scheduler

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/goruntime/callsite"
)

// maxSteps is how often goroutines may be resumed at one instant.
const maxSteps = 1_000_000

// A Scheduler runs the machines of one bubble. One goroutine, which is on no machine, drives it; others
// may call only Now, Err, Yield and Acquire.
type Scheduler struct {
	kernel   runtimehook.Kernel
	epoch    int64 // the bubble's Unix time at true time 0
	machines []*Machine
	random   *rand.PCG
	ready    []*Machine // scratch space of Step
	steps    int        // at this instant
	running  uint64     // the ID of the goroutine that was resumed last
	now      atomic.Int64
	visiting atomic.Bool     // the goroutine that drives it is on a machine for a moment
	spins    map[string]spin // by the ID of their goroutine
	spans    map[uint64]span // by the same
	err      atomic.Pointer[error]

	meter     stepMeter
	busiest   busiest
	knownSpin string // see ExpectSpin
	endless   string // see ExpectEndless
	loop      atomic.Pointer[callsite.Loop]

	wantsBusiest *atomic.Bool // may be nil
	mostWoken    atomic.Pointer[callsite.Loop]

	watched   bool        // some machine has a Watcher
	preempted *preemption // nil: no goroutine is

	checkMutex func(waiter, holder int, id uint64) // s.contended, allocated once
}

// New returns the scheduler of the caller's bubble. The hooks must be enabled.
func New(seed uint64) *Scheduler {
	kernel := runtimehook.Runtime.NewSimulation().(runtimehook.Kernel)
	s := &Scheduler{kernel: kernel, epoch: time.Now().UnixNano(), random: rand.NewPCG(seed, 1)}
	s.checkMutex, s.spans = s.contended, map[uint64]span{}
	return s
}

// Add adds a machine.
func (s *Scheduler) Add(c Config) *Machine {
	m := &Machine{Config: c, number: len(s.machines), scheduler: s, random: rand.NewPCG(c.Seed, 2), clocksAt: -1, ranAt: -1}
	m.kernel = s.kernel.NewMachine(m.number, c.Seed).(runtimehook.Machine)
	m.kernel.SetProgram(c.Program)
	m.kernel.WatchTimers(int64(c.LongTimer))
	if c.Watcher != nil {
		s.watched = true
		m.kernel.WatchCode()
	}
	s.machines = append(s.machines, m)
	return m
}

// Variables are the values of package variables that one program sees. Nil stands for those of the test.
type Variables any

// SetVariables and NewVariables are as in runtimehook.Kernel.
func (s *Scheduler) SetVariables(variables []any, copied int) {
	s.kernel.SetVariables(variables, copied)
}
func (s *Scheduler) NewVariables() Variables { return s.kernel.NewVariables() }

// Now returns the true time.
func (s *Scheduler) Now() int64 { return s.now.Load() }

// Goroutine returns the ID of the caller, which must be on a machine and have called Acquire. A stack trace would cost as much as
// a request.
func (s *Scheduler) Goroutine() string { return strconv.FormatUint(s.running, 10) }

// Err returns the first reason why the run cannot be judged: an ErrLimit, an ErrStandstill, an ErrSpin, a
// simerr.ErrSpinsOnMemory, or nil.
func (s *Scheduler) Err() error {
	if err := s.err.Load(); err != nil {
		return *err
	}
	return nil
}

func (s *Scheduler) fail(kind error, what, stack string) {
	var err error = callsite.WithStacks(fmt.Errorf("%w: at true time %v, %s", kind, time.Duration(s.Now()), what), stack)
	s.err.CompareAndSwap(nil, &err)
}

// Yield lets the other goroutines that are runnable compete with the caller, which must be on a machine.
// For the race detector, the caller then comes after all of them.
func (s *Scheduler) Yield() {
	s.kernel.Yield()
	s.kernel.Acquire()
}

// Acquire is Yield for the race detector alone: the caller goes on at once.
func (s *Scheduler) Acquire() { s.kernel.Acquire() }

// collect hands the goroutines that have become runnable to their machines.
func (s *Scheduler) collect() { s.collectFor(func(*Machine) {}) }

// collectFor also calls woken with the machine of each.
func (s *Scheduler) collectFor(woken func(*Machine)) {
	for {
		handle, machine, rank, id := s.kernel.TakeWoken()
		if handle == 0 {
			return
		}
		m, g := s.machines[machine], goroutine{handle, rank, id}
		if p := s.preempted; p != nil && p.id == id {
			p.goroutine = g
			continue
		}
		m.add(g)
		woken(m)
	}
}

func notifyWatcher(m *Machine) {
	if m.Watcher != nil {
		m.Watcher.Wakes()
	}
}

// setClocks sets those of all machines, because code may use a timer that another machine has made.
func (s *Scheduler) setClocks(now int64) {
	for _, m := range s.machines {
		m.setClocks(now)
	}
}

// Step runs one goroutine until it blocks. It returns false if none may run now.
func (s *Scheduler) Step() bool {
	s.collectFor(notifyWatcher)
	if s.preempted != nil {
		return s.overtake()
	}
	now := s.Now()
	s.ready = s.ready[:0]
	for _, m := range s.machines {
		if len(m.runnable) > 0 && m.runs(now) {
			s.ready = append(s.ready, m)
		}
	}
	if len(s.ready) == 0 {
		return false
	}
	m := s.ready[choose(s.random, len(s.ready))]
	s.run(m, m.take())
	return true
}

// run runs a goroutine until it blocks.
func (s *Scheduler) run(m *Machine, g goroutine) {
	now := s.Now()
	if id := s.kernel.Disturbed(); id != 0 && s.Err() == nil {
		s.fail(ErrLimit, "a goroutine outside the run woke one inside; start both in the workload", stacks(id))
	}
	s.skipKnownSteps(g)
	s.steps++
	s.busiest.count(maxSteps-s.steps, m, g)
	if s.steps > maxSteps {
		// The goroutine stays parked for good, which ends its loop. The others get some steps to finish.
		s.steps -= maxSteps / 100
		if s.Err() == nil && !m.unjudged.Load() {
			what := fmt.Sprintf("goroutines woke each other %d times; let the loop on %s sleep", maxSteps, s.busiest.machine)
			s.fail(ErrStandstill, what, cmp.Or(stacks(s.busiest.id), stacks(g.id)))
		}
		return
	}
	s.countStep(m, g)
	m.noteWakeup(now)
	s.noteResumed(m, g, now)
	s.setClocks(now)
	s.running = g.id
	s.kernel.Resume(g.handle)
	if s.watched { // no timer or message has woken these
		s.collect()
	}
}

// FireOverdue calls fire, which sends on the channel of a timer that is not of package time. The machine must be
// running. A goroutine that this wakes is held back until FireTimers, like a goroutine that package time wakes.
func (m *Machine) FireOverdue(fire func()) {
	m.scheduler.collectFor(notifyWatcher)
	earlier := m.runnable
	m.runnable = nil
	fire()
	m.scheduler.collectFor(notifyWatcher)
	m.overdue = append(m.overdue, m.runnable...)
	m.runnable = earlier
}

// FireTimers fires the timers that are due on running machines, and reports whether there were any.
func (s *Scheduler) FireTimers() (fired bool) {
	now := s.Now()
	for _, m := range s.machines {
		if m.nextTimer(now) <= now && m.runs(now) {
			for _, g := range m.overdue {
				m.add(g)
			}
			m.overdue = nil
			m.setClocks(now)
			m.kernel.RunTimers()
			before := len(m.runnable)
			s.collectFor(notifyWatcher)
			if len(m.runnable) > before { // a timer that was stopped may still be due, and wakes nobody
				m.noteTimers()
			}
			fired = true
		}
	}
	return fired
}

// Next returns when a machine next has something to do, or Never. Step must have returned false.
func (s *Scheduler) Next() int64 {
	now, next := s.Now(), int64(Never)
	for _, m := range s.machines {
		at := now
		if len(m.runnable) == 0 {
			at = max(now, m.nextTimer(now))
		}
		if at < next {
			next = min(next, m.NextRun(at))
		}
	}
	return next
}

// Advance lets time pass until an instant, which must not be after Next.
func (s *Scheduler) Advance(to int64) {
	if !s.kernel.Skip(s.epoch + to) {
		time.Sleep(time.Duration(to - s.Now()))
	}
	s.now.Store(to)
	s.steps = 0
}

// Settled reports whether the goroutines that are on no machine are blocked too, so that the caller can
// do without synctest.Wait.
func (s *Scheduler) Settled() bool {
	busy := s.kernel.Busy()
	s.kernel.Acquire()
	return !busy
}

// CheckMutexes sets Err if a running machine waits for a mutex that a stopped one holds. Real machines
// share no memory, so what follows could not happen to them.
func (s *Scheduler) CheckMutexes() { s.kernel.Contended(s.checkMutex) }

func (s *Scheduler) contended(waiter, holder int, id uint64) {
	waits, holds := s.machines[waiter], s.machines[holder]
	if now := s.Now(); waits.runs(now) && !holds.runs(now) {
		s.fail(ErrLimit, fmt.Sprintf("%s waits for a mutex that %s holds while it is paused or has crashed. "+
			"Simulated machines share package variables: give each its own with the option simtest.OwnVariables()",
			waits.Name, holds.Name), stacks(id))
	}
}

// Left returns the stacks of the goroutines that have not ended on some of the machines.
func (s *Scheduler) Left(on func(*Machine) bool) string {
	var ids []uint64
	s.kernel.Goroutines(func(machine int, id uint64, _ uintptr, _ bool) {
		if on(s.machines[machine]) {
			ids = append(ids, id)
		}
	})
	return stacks(ids...)
}

// Discard ends the goroutines that are left, so that they keep nothing in memory. They run no more code, not even
// deferred calls. It is the last use of the scheduler.
func (s *Scheduler) Discard() { s.kernel.Discard() }
