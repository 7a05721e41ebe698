package history

import (
	"testing"

	"driftlock/sim/scenario"
)

// TestLongHistoryIsCopiedLittle: with append alone, the arrays of a history add up to five times its size.
func TestLongHistoryIsCopiedLittle(t *testing.T) {
	const events, interval = 1_500_000, 1000
	var h History
	h.Reset(&scenario.Scenario{Until: events * interval})
	allocated := 0
	for i := range int64(events) {
		before := cap(h.All)
		if h.Add(&Event{At: i * interval}); cap(h.All) != before {
			allocated += cap(h.All)
		}
	}
	if h.Len() != events || allocated > 2*events {
		t.Errorf("room for %d events was allocated to record %d", allocated, h.Len())
	}
}
