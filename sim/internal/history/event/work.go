package event

import (
	"strconv"

	"driftlock/redlock"
	"driftlock/sim/internal/history"
)

const (
	ofSection  kinds = 1<<history.Entered | 1<<history.Left
	ofResource kinds = 1<<history.Looked | 1<<history.Used
)

// A Section names one pass through p.Critical.
type Section struct {
	Process
	Number uint32 // counts those of the process, from 1
}

// SectionOf returns the section that a process enters or leaves.
func SectionOf(e *history.Event) Section { return Section{ProcessOf(e), ofSection.must(e).Nth} }

// SectionCalled returns the true time at which the code called p.Critical. It enters the section later if its machine
// is paused then.
func SectionCalled(e *history.Event) int64 { return kinds(1 << history.Entered).must(e).Value }

// SectionLimit returns how many sections may be open at once, including the one that a process enters. It is 1 for other work.
func SectionLimit(h *history.History, e *history.Event) int {
	if e.Kind != history.Entered || e.Note == 0 {
		return 1
	}
	limit, _ := strconv.Atoi(h.Text(e.Note)) // CriticalUpTo has written it
	return limit
}

// IsStrictSection reports whether a process enters a section in a test with simtest.ForCorrectness.
func IsStrictSection(e *history.Event) bool {
	return e.Kind == history.Entered && e.Status == redlock.Done
}

// Resource returns the name of the resource that is read or written.
func Resource(e *history.Event) history.Text { return ofResource.must(e).Note }

// IsWrite reports whether a resource that the scenario does not declare accepts a write.
func IsWrite(e *history.Event) bool { return e.Kind == history.Used && e.Status == redlock.Done }

// IsUnfencedWrite reports whether such a resource gets a write without a fencing token.
func IsUnfencedWrite(e *history.Event) bool { return e.Kind == history.Used && e.Value == 0 }

// IsFencedWrite reports whether it gets one with a token.
func IsFencedWrite(e *history.Event) bool { return e.Kind == history.Used && e.Value != 0 }

// ReadStep returns the step of the read on which a write rests, or 0.
func ReadStep(e *history.Event) int { return int(kinds(1 << history.Used).must(e).Nth) }

// WithoutRead returns an event that rests on no read. It is for a copy of a history in which steps have other numbers.
func WithoutRead(e history.Event) history.Event {
	if e.Kind == history.Used {
		e.Nth = 0
	}
	return e
}

// ByHandler reports whether another machine, the event's Node, uses a resource for a request of the event's client.
func ByHandler(e *history.Event) bool { return ofResource.has(e) && e.Node >= 0 }

// WorkName returns the section that an event enters, or the resource that it writes.
func WorkName(h *history.History, e *history.Event) string {
	if e.Kind == history.Entered {
		return h.Text(e.Key)
	}
	return h.Text(Resource(e))
}
