package scheduler

import (
	"time"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/run/simerr"
)

// This file preempts one goroutine. It then waits until the other goroutines of its machine have done all that they can at
// this instant. Those of other machines wait with it, because a test's fakes may share memory without a mutex.

// overtakingSteps is for how many steps a goroutine stays preempted, if the others keep waking each other.
const overtakingSteps = 10_000

// longestOvertaking is for how long, in real time, one of those steps may take. A longer one may be a loop that waits
// for the preempted goroutine, and ends the run with an error.
const longestOvertaking = 3 * time.Second

type preemption struct {
	goroutine // it has no handle until it has parked
	machine   *Machine
	stepsLeft int
}

// watches reports whether the caller, which is on the machine, is the code's and the Watcher wants to know where it is.
func (m *Machine) watches(call string) bool {
	m.scheduler.Acquire()
	return !m.scheduler.visiting.Load() && !m.unjudged.Load() && m.Watcher.IsActive(call)
}

// PreemptsAtMutex implements runtimehook.System.
func (sys *system) PreemptsAtMutex() bool {
	m := sys.machine
	return m.watches(fault.AtMutex) && m.preempts(callsite.Point{Call: fault.AtMutex, Site: m.Watcher.Site()})
}

// preempts reports whether the caller is to park.
func (m *Machine) preempts(at callsite.Point) bool {
	s := m.scheduler
	if !at.IsCode() || s.preempted != nil || s.Err() != nil {
		return false
	}
	s.collect()
	if !m.Watcher.Preempts(at, len(m.runnable) > 0) {
		return false
	}
	caller := goroutine{id: runtimehook.Goroutine()} // iter.Pull switches goroutines within a step, so this may not be s.running
	s.preempted = &preemption{caller, m, overtakingSteps}
	return true
}

// overtake is Step while a goroutine is preempted.
func (s *Scheduler) overtake() bool {
	p := s.preempted
	switch {
	case p.stepsLeft == 0:
		return s.EndPreemption()
	case len(p.machine.runnable) == 0 || !p.machine.runs(s.Now()):
		return false
	}
	p.stepsLeft--
	g := p.machine.take()
	s.kernel.LimitSteps(int64(longestOvertaking))
	s.run(p.machine, g)
	if s.kernel.Overran() {
		s.fail(simerr.ErrSpinsOnMemory, p.machine.Name+" ran for seconds while a goroutine was preempted. If the real "+
			"machine was busy or at a breakpoint, run it again; if the loop waits for that goroutine, call runtime.Gosched in it",
			stacks(g.id))
		p.stepsLeft = 0
	}
	s.kernel.LimitSteps(0)
	return true
}

// EndPreemption runs the goroutine that is preempted, and reports whether there is one. Call it when nothing else is left
// to do at this instant.
func (s *Scheduler) EndPreemption() bool {
	p := s.preempted
	if p == nil {
		return false
	}
	s.preempted = nil
	if p.machine.runs(s.Now()) {
		s.run(p.machine, p.goroutine)
	} else {
		p.machine.add(p.goroutine)
	}
	return true
}

// yieldInLoop lets others run, also one that is preempted: the caller may be waiting for that.
func (s *Scheduler) yieldInLoop() {
	s.hurryPreempted()
	s.kernel.Yield()
}

// hurryPreempted is hidden from the race detector, as SwitchesAt is.
//
//go:norace
func (s *Scheduler) hurryPreempted() {
	if s.preempted != nil {
		s.preempted.stepsLeft = 0
	}
}
