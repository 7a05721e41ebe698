package target

import (
	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// This file reads from a history which work clients do. Work is what the test has marked with p.Critical or p.Resource.

// Work is what one lease protects: a section with the resources that are written in it, or a resource that is written
// outside of any section.
type Work struct {
	Name      string
	IsSection bool
}

// Pattern returns the work without the numbers in its name.
func (w Work) Pattern() Work { return Work{NamePattern(w.Name), w.IsSection} }

// A WorkKind is the work with one name. It also stands for what the same lines mark with a name that has the same
// NamePattern, as "job-7" does for "job-8", because the numbers may differ from run to run.
type WorkKind struct {
	Work
	Stack   uint64 // see callsite.Caller; 0: not known
	IsExact bool   // it stands for its own name alone
}

// Has reports whether a mark is of this kind.
func (k WorkKind) Has(w Mark) bool {
	isSameCode := w.Stack == k.Stack || w.Stack == 0 || k.Stack == 0
	return w.Work == k.Work || isSameCode && !k.IsExact && w.Pattern() == k.Pattern()
}

// A Mark is the entry into a section, or a write.
type Mark struct {
	Work
	*history.Event
	Resource string // of a write
	Stack    uint64 // of the call that has marked the work
	Site     string // of this mark
}

// LockTTL returns the TTL of the key, if an event sets one as a lock.
func LockTTL(e *history.Event) (_ clock.Duration, ok bool) {
	if e.Kind != history.Executed || !lockop.Acquires(e.Op) || e.Status != redlock.Done {
		return 0, false
	}
	return min(clock.Duration(event.KeyTTL(e)), scenario.MaxSpan), true
}
