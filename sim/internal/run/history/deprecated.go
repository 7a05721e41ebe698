package history

import "iter"

// Events yields all events with their steps, which count from 1.
//
// Deprecated: Range over h.All.
func (h *History) Events() iter.Seq2[int, Event] {
	return func(yield func(int, Event) bool) {
		for i, e := range h.All {
			if !yield(i+1, e) {
				return
			}
		}
	}
}
