package inject

import (
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/goruntime/debugger"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// This file decides which aimed faults are injected when a process sends a call, or several calls in a pipeline.
//
// One call can trigger several faults, and a pause among them lets time pass before the call is sent. Take these two:
//
//	0. from 1s on, pause c1 for 5s before its SET
//	1. from 4s on, lose the reply to c1's SET
//
// If c1 calls SET at 2s, only fault 0 is due. But when its pause ends at 7s, the call has not been sent, so fault 1 hits it too.

// A sending is the calls that a process is about to send together.
type sending struct {
	injector *Injector
	caller   *world.Process
	server   int // or world.AllServers
	calls    []history.Call
	disturb  func(scenario.Aimed) // applies a fault to the calls' messages, or to their server

	counted      []*faultGroup // that have counted these calls
	hasRepeating bool          // a fault with Every has hit the calls. Only one such fault may, or their delays would add up
	returned     func()        // injects what comes after the calls, or is nil
}

// injectFaults injects the faults that are due, in the order of the scenario. It returns the function that must be called when
// the calls have returned, or nil.
func (s *sending) injectFaults() (returned func()) {
	w := s.injector.world
	due := s.countCalls(-1)
	for len(due) > 0 {
		position, began := due[0], w.Now
		due = due[1:]
		s.inject(&s.injector.faults[position])
		if w.Now > began { // during that pause, later faults may have begun to wait for the same calls
			due = append(due, s.countCalls(position)...)
			slices.Sort(due)
		}
	}

	// A late commit is injected in the database's goroutine, so a debugger must stop here to show the caller.
	for _, f := range s.injector.index.others {
		if f.kind.Victim == fault.Commit && s.awaitedCall(f) >= 0 {
			w.Cluster.Break().Pass(debugger.FirstFault)
		}
	}
	return s.returned
}

// countCalls counts the calls once for each group of faults that waits for one of them. It returns the positions of the
// faults whose turn has come, in order, but only those after some position.
func (s *sending) countCalls(after int) (due []int) {
	client := s.caller.Client()
	for i := range s.calls {
		c := &s.calls[i]
		patterns := []callPattern{{client, c.Name, c.Key}, {client, c.Name, ""}, {client, "", c.Key}, {client, "", ""}}
		if !isAnyRequest(c) {
			patterns = patterns[:2]
		}
		for _, pattern := range patterns {
			for _, g := range s.injector.index.active(pattern, s.injector.world.Now) {
				if g.last <= after || !hasVictim(c, g.victim) || slices.Contains(s.counted, g) {
					continue
				}
				s.counted = append(s.counted, g)
				g.matched[s.server]++
				due = slices.Concat(due, g.byNth[0], g.byNth[g.matched[s.server]])
			}
		}
	}
	slices.Sort(due)
	return slices.DeleteFunc(due, func(position int) bool { return position <= after })
}

// awaitedCall returns the index of the first call that a fault waits for, or -1.
func (s *sending) awaitedCall(f *aimedFault) int {
	return slices.IndexFunc(s.calls, func(c history.Call) bool { return f.waitsFor(s.injector.world, s.caller, &c) })
}

// inject injects a fault whose turn has come, unless it no longer waits.
func (s *sending) inject(f *aimedFault) {
	w := s.injector.world
	i := s.awaitedCall(f)
	if i < 0 {
		return
	}
	if f.Every {
		if s.hasRepeating {
			return
		}
		s.hasRepeating = true
	}

	if !f.wasInjected() {
		f.record(w, &s.calls[i], w.CallLog.NoteStack())
		if f.kind.Victim == fault.Connection {
			w.WatchSilence(s.caller, i)
		}
	} else if !s.isHitAgain(f) {
		return
	}

	if f.kind.Victim != fault.Caller {
		s.disturb(f.Aimed)
		return
	}
	after := machineFault{world: w, fault: f, caller: s.caller, others: s.injector.index.others}.injectAround(&s.calls[i])
	if s.returned == nil {
		s.returned = after
	}
}

// isHitAgain reports whether a fault that was already injected hits these calls too. It does if it has Every, or if they are
// the same call to another server, as when a lock sends its SET to each of five servers at one instant.
func (s *sending) isHitAgain(f *aimedFault) bool {
	if s.server == world.AllServers && !f.Every {
		return false
	}
	switch f.kind.Victim {
	case fault.Caller:
		return f.inFlight > 0 // the machine stops once, after the last of those calls has returned
	case fault.Connection:
		return false // only one connection stays silent
	}
	return true
}
