package scheduler

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"driftlock/sim/internal/run/callsite"
)

// This file notes when each goroutine has run. It changes nothing in the run.

// A Life is that of a goroutine which has not ended.
type Life struct {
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
	life, isKnown := s.spans[g.id]
	if !isKnown {
		life = span{Began: now, LastRan: -1, rank: g.rank}
	}
	if life.LastRan != now {
		life.LastRan = now
		life.wakeups++
		s.spans[g.id] = life
		s.noteIfBusiest(m, g, life)
	}
}

// Lives returns the goroutines that have run and not ended. Those of a machine are in the order of their start.
func (s *Scheduler) Lives() (lives []Life) {
	s.kernel.Goroutines(func(machine int, id uint64, createdAt uintptr, sends bool) {
		lives = append(lives, Life{ID: id, Machine: s.machines[machine], CreatedAt: createdAt, Sends: sends})
	})
	lives = slices.DeleteFunc(lives, func(l Life) bool {
		_, hasRun := s.spans[l.ID]
		return !hasRun
	})
	for i := range lives {
		lives[i].span = s.spans[lives[i].ID]
	}
	slices.SortStableFunc(lives, func(a, b Life) int { return cmp.Compare(a.rank, b.rank) })
	return lives
}

// Traces returns the stack traces of some goroutines, by their ID.
func Traces(lives []Life) map[uint64]string {
	var ids []uint64
	for _, l := range lives {
		ids = append(ids, l.ID)
	}
	traces := map[uint64]string{}
	for trace := range strings.SplitSeq(stacks(ids...), "\n\n") {
		id, _ := strconv.ParseUint(callsite.GoroutineOf(trace), 10, 64) // the runtime has written it
		traces[id] = trace
	}
	return traces
}
