package scheduler

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"driftlock/sim/internal/goruntime/callsite"
)

// This file notes when each goroutine has run. It changes nothing in the run.

// A Lifetime describes a goroutine that has not ended.
type Lifetime struct {
	ID        uint64
	Machine   *Machine
	CreatedAt uintptr // its go statement
	Sends     bool    // it is blocked in a channel send
	span
}

// A span has the true times at which a goroutine was first and last resumed.
type span struct {
	Began, LastRan int64
	rank           uint64
	wakeups        int // the instants at which it has run
}

func (s *Scheduler) noteResumed(m *Machine, g goroutine, now int64) {
	lifetime, isKnown := s.spans[g.id]
	if !isKnown {
		lifetime = span{Began: now, LastRan: -1, rank: g.rank}
	}
	if lifetime.LastRan != now {
		lifetime.LastRan = now
		lifetime.wakeups++
		s.spans[g.id] = lifetime
		s.noteIfBusiest(m, g, lifetime)
	}
}

// Lifetimes returns the goroutines that have run and not ended. Those of a machine are in the order of their start.
func (s *Scheduler) Lifetimes() (lifetimes []Lifetime) {
	s.kernel.Goroutines(func(machine int, id uint64, createdAt uintptr, sends bool) {
		lifetimes = append(lifetimes, Lifetime{ID: id, Machine: s.machines[machine], CreatedAt: createdAt, Sends: sends})
	})
	lifetimes = slices.DeleteFunc(lifetimes, func(l Lifetime) bool {
		_, hasRun := s.spans[l.ID]
		return !hasRun
	})
	for i := range lifetimes {
		lifetimes[i].span = s.spans[lifetimes[i].ID]
	}
	slices.SortStableFunc(lifetimes, func(a, b Lifetime) int { return cmp.Compare(a.rank, b.rank) })
	return lifetimes
}

// Traces returns the stack traces of some goroutines, by their ID.
func Traces(lifetimes []Lifetime) map[uint64]string {
	var ids []uint64
	for _, l := range lifetimes {
		ids = append(ids, l.ID)
	}
	traces := map[uint64]string{}
	for trace := range strings.SplitSeq(stacks(ids...), "\n\n") {
		id, _ := strconv.ParseUint(callsite.GoroutineOf(trace), 10, 64) // the runtime has written it
		traces[id] = trace
	}
	return traces
}
