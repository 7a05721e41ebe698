package model

import (
	"fmt"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/goruntime/racedetector"
	"driftlock/sim/internal/invariants/staleness"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// StaleFor returns the variable as a cache shows it, whose entries live for a time:
//
//	text := model.Variable[string](p, "profile", id).StaleFor(5 * time.Minute)
//
// A read may then see a replaced value for that long. A slow reader can fill the cache after the write, so the time counts from
// the end of the calls and faults that overlapped the write. simtest.Check reads again when it is over.
//
// The result shares its writes with v, whose own reads stay strict.
func (v *Var[T]) StaleFor(d time.Duration) *Var[T] {
	if d < 0 || clock.Duration(d) > scenario.MaxSpan {
		panic(fmt.Sprintf("model: StaleFor(%v): the time must be from 0 to %v", d, scenario.MaxSpan))
	}
	cached := *v
	cached.staleFor = clock.Duration(d)
	return &cached
}

// hiddenFrom returns a test for the writes that a cache may still hide from a read. Call that test with the model locked.
func (v *Var[T]) hiddenFrom(read *Call) func(write *Call) bool {
	if v.staleFor == 0 {
		return func(*Call) bool { return false }
	}
	h := (*world.Process)(read.p).History()
	return func(write *Call) bool {
		defer racedetector.Release(h)
		if read.span.From <= write.span.To+v.staleFor {
			return true
		}
		calls, haveEnded := v.model.around(write)
		return !haveEnded || read.span.From <= staleness.Ends(h, calls, v.staleFor)
	}
}

// around returns the span of a call and of all that overlapped it, and whether those have all returned.
func (m *model) around(c *Call) (span staleness.Span, haveEnded bool) {
	span = c.span
	for _, other := range m.calls {
		switch {
		case other.began > c.ended || other.ended < c.began:
		case other.ended == never:
			return span, false
		default:
			span = staleness.Span{From: min(span.From, other.span.From), To: max(span.To, other.span.To)}
		}
	}
	return span, true
}
