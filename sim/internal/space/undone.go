package space

import (
	"slices"

	"driftlock/clock"
)

// This file remembers the calls that a later one has undone, so that a test can name them. In
// Service().Skew(time.Second).Calm(), for example, the clocks are exact, and a lease that skew would break passes.

// noteUndoneByCalm notes all that Calm is about to remove. Calm itself does what a call such as Loss(0) asks for.
func (sp *Space) noteUndoneByCalm() {
	const by = "Calm"
	sp.noteUndoneIf(sp.bound > 0, "Drift", "", by)
	sp.noteUndoneIf(isAboveZero(sp.skew), "Skew", "", by)
	sp.noteUndoneIf(isAboveZero(sp.offset), "Offsets", "", by)
	sp.noteUndoneIf(sp.latency != nil, "Latency", "", by)
	sp.noteUndoneIf(isAboveZero(sp.loss), "Loss", "", by)
	sp.noteUndoneIf(sp.pauses != nil && sp.pauses.high > 0, "Pauses", "", by)
	for _, class := range slices.Compact(slices.Sorted(slices.Values(sp.always))) {
		sp.noteUndoneIf(!slices.Contains(sp.without, class), "With", class, by)
	}
}

func isAboveZero[N int | clock.Duration](n *N) bool { return n != nil && *n > 0 }

func (sp *Space) noteUndoneIf(isUndone bool, method, class, by string) {
	if isUndone {
		sp.undone = append(slices.Clip(sp.undone), Undone{Method: method, Class: class, By: by})
	}
}

// noteCall forgets that an earlier call of a method was undone, because the test has made that call again.
func (sp *Space) noteCall(method, class string) {
	var others []Undone // nil if there are none, so that equal spaces stay deeply equal
	for _, call := range sp.undone {
		if call.Method != method || call.Class != class {
			others = append(others, call)
		}
	}
	sp.undone = others
}
