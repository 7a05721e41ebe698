package scheduler

import (
	"runtime/debug"
	"sync/atomic"
	"time"

	"driftlock/sim/internal/goruntime/callsite"
)

// This file notices loops that make a run expensive. It changes nothing in the run.

const (
	// stepsPerWindow is after how many steps the scheduler looks at their rate. It counts the last sampledSteps of each
	// window by goroutine.
	stepsPerWindow, sampledSteps = 100_000, 1000

	// busyWindow is the true time within which the steps of a window are a busy loop.
	busyWindow = 20 * time.Second
)

// A stepMeter counts the steps of the current window.
type stepMeter struct {
	steps                  int
	windowBegan, sampledAt int64
	byGoroutine            map[uint64]int
}

// Loop returns the first busy loop of the run, or nil.
func (s *Scheduler) Loop() *callsite.Loop { return s.loop.Load() }

// countStep notes a loop if a window is busy, and one goroutine takes a quarter of the sample. Steps during which no time
// passes may be ordinary work, and maxSteps limits them.
func (s *Scheduler) countStep(m *Machine, g goroutine) {
	meter, now := &s.meter, s.Now()
	meter.steps++
	if meter.steps > stepsPerWindow {
		*meter = stepMeter{windowBegan: now}
	}
	if meter.steps < stepsPerWindow-sampledSteps || time.Duration(now-meter.windowBegan) > busyWindow {
		return
	}
	if meter.byGoroutine == nil {
		meter.byGoroutine, meter.sampledAt = map[uint64]int{}, now
	}
	meter.byGoroutine[g.id]++
	if times := meter.byGoroutine[g.id]; times >= sampledSteps/4 && now > meter.sampledAt && s.Loop() == nil {
		within := time.Duration(now - meter.sampledAt)
		s.loop.Store(&callsite.Loop{Machine: m.Name, Does: "woke", Times: times, Within: within, Trace: stacks(g.id)})
	}
}

// FindBusiest makes the scheduler look for its busiest goroutine whenever wanted is true.
func (s *Scheduler) FindBusiest(wanted *atomic.Bool) { s.wantsBusiest = wanted }

// Busiest returns the goroutine that has woken most often, to within a factor of two, or nil. Any goroutine may call it.
func (s *Scheduler) Busiest() *callsite.Loop { return s.mostWoken.Load() }

func (s *Scheduler) noteIfBusiest(m *Machine, g goroutine, lifetime span) {
	const every = 1024 // wakeups, which cost much more than one dump of the stacks
	if lifetime.wakeups%every != 0 || s.wantsBusiest == nil || !s.wantsBusiest.Load() {
		return
	}
	if known := s.Busiest(); known == nil || lifetime.wakeups >= 2*known.Times {
		within := time.Duration(lifetime.LastRan - lifetime.Began)
		s.mostWoken.Store(&callsite.Loop{Machine: m.Name, Does: "woke", Times: lifetime.wakeups, Within: within, Trace: stacks(g.id)})
	}
}

// noteSpin notes that the calling goroutine has polled so many times without blocking.
func (s *Scheduler) noteSpin(m *Machine, polls int) {
	if s.Loop() == nil {
		s.loop.Store(&callsite.Loop{Machine: m.Name, Does: "polled", Times: polls, Trace: string(debug.Stack()), SpinsIn: spinningLines()})
	}
}

// busiest is the goroutine that has taken most of the last steps before a standstill. The very last step may be that of a
// helper which the loop starts in each round.
type busiest struct {
	id      uint64
	machine string
	steps   map[uint64]int
}

// count notes a step after which so many are left.
func (b *busiest) count(left int, m *Machine, g goroutine) {
	if left > sampledSteps {
		return
	}
	if left == sampledSteps || b.steps == nil {
		b.steps = map[uint64]int{}
	}
	b.steps[g.id]++
	if b.steps[g.id] > b.steps[b.id] {
		b.id, b.machine = g.id, m.Name
	}
}
