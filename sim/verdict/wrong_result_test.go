package verdict

import (
	"testing"
	"time"

	"driftlock/internal/simdata/event"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// A pause between a lock's return and its note excuses only a result that was true when the lock returned.
func TestResultIsJudgedAtItsReturn(t *testing.T) {
	const deadline, notedAt = 90 * milli, 5000 * milli
	results := map[string]func(h testHistory){
		"grant": func(h testHistory) { h.grants(notedAt, 0, "x", 100, deadline, 0, 1) },
		"extension": func(h testHistory) {
			h.grants(0, 0, "x", 100, deadline, 0, 1)
			h.event(notedAt, history.Extended, 0, "x", 2*deadline)
		},
	}
	for name, record := range results {
		for returnedAt, want := range map[int64]int{deadline - 1: 0, deadline: 1} {
			h := newHistory(2, 3)
			record(h)
			result := &h.All[len(h.All)-1]
			result.Local = notedAt
			result.Note = h.Number(event.LateNote(time.Duration(notedAt - returnedAt)))
			if got := len(marginsOf(Check(h.History), scenario.WrongResult)); got != want {
				t.Errorf("%s returned at %v: %d wrong results, want %d", name, time.Duration(returnedAt), got, want)
			}
		}
	}
}
