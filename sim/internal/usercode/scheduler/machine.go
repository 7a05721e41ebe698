package scheduler

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/goruntime/callsite"
)

// Never is the time of something that does not happen.
const Never = math.MaxInt64

// A Clock says in advance what it shows at each true time.
type Clock interface {
	At(now int64) (reading int64)
	Reach(from, reading int64) (at int64) // the first time, not before from, at which it shows reading
}

// A Config describes a machine.
type Config struct {
	Name             string
	Seed             uint64
	Wall, Mono, Boot Clock                 // Boot is Mono plus the time spent suspended
	NextRun          func(now int64) int64 // now, the end of a pause, or Never

	// Program numbers the program that runs on it, from 1, or is 0. With a number, the seed may switch goroutines at a
	// mutex, generators from before the run are replaced, and times compare with those of other programs by their wall
	// clocks.
	Program int

	// SharesProcessID gives the machine the same process ID as all others with this field. Otherwise its ID is unique.
	SharesProcessID bool

	// LongTimer is the wait above which the Process is notified of a timer, or 0.
	LongTimer time.Duration

	// OnWakeup, unless nil, is notified of each instant at which the machine runs code.
	OnWakeup func(now int64)

	// OnTimers, unless nil, is notified whenever timers of the machine wake a goroutine.
	OnTimers func()

	// Watcher, unless nil, may preempt goroutines and let the clocks tick.
	Watcher callsite.Watcher
}

// A Machine is a simulated computer.
type Machine struct {
	Config
	number    int
	scheduler *Scheduler
	kernel    runtimehook.Machine
	random    *rand.PCG   // its own, so that a change to one machine leaves the order on the others
	runnable  []goroutine // by rank, so that the order in which they woke does not matter
	overdue   []goroutine // woken by FireOverdue, and runnable after the next FireTimers
	clocksAt  int64       // when the kernel's clocks were set
	ranAt     int64       // when a goroutine last ran

	ticks    ticks
	unjudged atomic.Bool
	locals   map[any]any // its own instances of global values

	timerMono, timerAt int64 // the kernel's next timer, and its true time
}

type goroutine struct {
	handle   uintptr
	rank, id uint64
}

// Unwind says that the machine runs only so that its goroutines end. Nothing that they do sets Err.
func (m *Machine) Unwind() { m.unjudged.Store(true) }

func (m *Machine) add(g goroutine) {
	i, _ := slices.BinarySearchFunc(m.runnable, g, func(a, b goroutine) int { return cmp.Compare(a.rank, b.rank) })
	m.runnable = slices.Insert(m.runnable, i, g)
}

// take removes a runnable goroutine, chosen by the seed.
func (m *Machine) take() goroutine {
	i := choose(m.random, len(m.runnable))
	g := m.runnable[i]
	m.runnable = slices.Delete(m.runnable, i, i+1)
	return g
}

// choose returns a number below n. It draws only if there is a choice.
func choose(random *rand.PCG, n int) int {
	if n == 1 {
		return 0
	}
	return int(random.Uint64() % uint64(n))
}

func (m *Machine) noteWakeup(now int64) {
	if m.ranAt != now && m.OnWakeup != nil {
		m.OnWakeup(now)
	}
	m.ranAt = now
}

func (m *Machine) noteTimers() {
	if m.OnTimers != nil {
		m.OnTimers()
	}
}

func (m *Machine) runs(now int64) bool { return m.NextRun(now) == now }

func (m *Machine) setClocks(now int64) {
	if m.clocksAt == now {
		return
	}
	mono := m.Mono.At(now)
	m.clocksAt = now
	m.kernel.SetClocks(m.scheduler.epoch+m.Wall.At(now), m.scheduler.epoch+mono)
	if m.Watcher != nil {
		m.resetTicks(mono)
	}
}

// nextTimer returns when the first timer is due, which may be in the past if the machine was paused.
func (m *Machine) nextTimer(now int64) int64 {
	if len(m.overdue) > 0 {
		return now
	}
	mono := m.kernel.NextTimer()
	if mono == 0 {
		return Never
	}
	if mono != m.timerMono {
		m.timerMono, m.timerAt = mono, m.Mono.Reach(now, mono-m.scheduler.epoch)
	}
	return m.timerAt
}

// Current returns the caller's machine, or nil.
func Current() *Machine {
	if !runtimehook.Enabled() {
		return nil
	}
	if sys, ok := runtimehook.Runtime.MachineSystem().(*system); ok {
		return sys.machine
	}
	return nil
}

// CurrentProcess returns the process of the caller, or nil if that is on no machine.
func CurrentProcess() Process {
	if Current() == nil {
		return nil
	}
	return runtimehook.Runtime.MachineSystem().(*system).Process
}

// TrueTime returns when time.Now, on the caller's machine, first reaches t: now at the earliest, and
// possibly Never. It returns false if the caller is on no machine.
func TrueTime(t time.Time) (at int64, ok bool) {
	m := Current()
	if m == nil {
		return 0, false
	}
	clock := m.Wall
	if m.sharesMonotonic(t) {
		clock = m.Mono
	}
	now := m.scheduler.Now()
	left := min(max(int64(time.Until(t)), 0), Never/2)
	return clock.Reach(now, clock.At(now)+left), true
}

// Suspended implements simhook.Machine.
func (m *Machine) Suspended() time.Duration {
	now := m.scheduler.Now()
	return time.Duration(m.Boot.At(now) - m.Mono.At(now))
}

// Awake implements simhook.Machine.
func (m *Machine) Awake(d time.Duration) time.Duration {
	now := m.scheduler.Now()
	end := m.Boot.Reach(now, m.Boot.At(now)+min(int64(d), Never/2))
	if end == Never {
		return d
	}
	// If d ends during a suspend, the extra nanosecond puts a timer after it.
	return min(d, time.Duration(m.Mono.At(end)-m.Mono.At(now)+1))
}
