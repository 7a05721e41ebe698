// Package history records what happens in a run: the events, which its hash covers, and what the verdict and the reports
// need besides, such as the calls of the code and notes about the tokens of package redlock.
package history

import (
	"driftlock/sim/internal/history/holders"
	"driftlock/sim/scenario"
)

// A History is what happened in one run.
type History struct {
	Scenario scenario.Scenario
	All      []Event  // All[0] is step 1
	Texts    []string // the strings of the events: see Text
	End      int64    // when the run was over, in true time
	Closed   bool     // nothing more is recorded
	Most     int      // how many events it may have; 0 for any number
	Full     bool     // there were more events

	Calls      []Call // in the order of their steps; none if the clients ran steps
	Gaps       []Gap
	Injections []Injection

	Injected int // how many faults at the end of the Scenario's come from Injections

	Logs     []Log
	LogsLost int // how many came before those

	// Clues are texts about a failure that no event has, such as the inputs of the failing action. Package simtest sets them.
	Clues []string `json:"-"`

	Expectations int         // calls of Process.Eventually
	Remains      []Remains   // only in the runs that package simtest reports
	KeyChanges   []KeyChange // likewise

	numbers map[string]Text // of Texts
	hash    Hash
	tokens  TokenNotes
	holders holders.Log
}

// Hash returns the hash of the whole history. If the hashes of two runs are equal, everything happened in
// the same way and at the same time.
func (h *History) Hash() Hash { return h.hash }

// Len returns the number of events.
func (h *History) Len() int { return len(h.All) }

// Event returns the event of a step. Steps count from 1.
func (h *History) Event(step int) Event { return h.All[step-1] }

// Text returns the string with that number.
func (h *History) Text(t Text) string { return h.Texts[t] }

// Reset prepares the history for a run of a scenario.
func (h *History) Reset(sc *scenario.Scenario) {
	if h.numbers == nil {
		h.numbers = make(map[string]Text)
	}
	clear(h.numbers)
	*h = History{
		Scenario: *sc, All: h.All[:0], Texts: append(h.Texts[:0], ""), Most: h.Most, Calls: h.Calls[:0],
		numbers: h.numbers, hash: 0x9e3779b97f4a7c15,
	}
}

// Number returns the number of a string, and adds the string if it is new.
func (h *History) Number(s string) Text {
	if s == "" {
		return 0
	}
	t, known := h.numbers[s]
	if !known && !h.Closed {
		t = Text(len(h.Texts))
		h.Texts = append(h.Texts, s)
		h.numbers[s] = t
		h.hash = h.hash.Text(s)
	}
	return t
}

// Add adds an event, unless the history is closed or full.
func (h *History) Add(e *Event) {
	if h.Most > 0 && len(h.All) == h.Most {
		h.Full, h.Closed = true, true
	}
	if !h.Closed {
		if len(h.All) == cap(h.All) && len(h.All) >= longHistory {
			h.All = append(make([]Event, 0, h.nextCapacity()), h.All...)
		}
		h.All = append(h.All, *e)
		h.hash = h.hash.event(e)
	}
}

// longHistory is the number of events from which on the copies that append leaves behind would dominate the
// memory of a program.
const longHistory = 1 << 16

// Expected returns how many events the whole run will have at its rate so far. The history must not be empty.
func (h *History) Expected() int64 {
	have := len(h.All)
	timePerEvent := max(1, h.All[have-1].At/int64(have))
	return int64(h.Scenario.Until) / timePerEvent
}

// nextCapacity returns room for the events that are expected. It gets there in
// bounded steps, because the run may calm down, and with a large last step, so that the last copy is small.
func (h *History) nextCapacity() int {
	const largestStep = 16
	have, expected := int64(len(h.All)), h.Expected()
	want := max(expected+expected/8, 2*have)
	if h.Most > 0 && want > int64(h.Most)/2 {
		want = int64(h.Most)
	}
	for want > largestStep*have {
		want /= largestStep / 2
	}
	return int(want)
}

// FirstDifference returns the first step at which two histories differ, or 0 if they are the same.
func FirstDifference(a, b *History) (step int) {
	for i := range min(len(a.All), len(b.All)) {
		x, y := a.All[i], b.All[i]
		same := a.Text(x.Key) == b.Text(y.Key) && a.Text(x.Owner) == b.Text(y.Owner) && a.Text(x.Note) == b.Text(y.Note)
		x.Key, x.Owner, x.Note = y.Key, y.Owner, y.Note
		if !same || x != y {
			return i + 1
		}
	}
	if len(a.All) != len(b.All) {
		return min(len(a.All), len(b.All)) + 1
	}
	return 0
}

// Tokens returns the notes about the tokens of the run. No hash covers them.
func (h *History) Tokens() *TokenNotes { return &h.tokens }

// Holders returns what the callers of a lock have seen. No hash covers it.
func (h *History) Holders() *holders.Log { return &h.holders }
