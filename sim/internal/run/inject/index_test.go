package inject

import (
	"testing"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/scenario"
)

// A call visits one group, whether thousands of faults differ by their count, their time or their key.
func TestCallVisitsOnlyTheFaultsThatWaitForIt(t *testing.T) {
	const n = 1000
	for name, nth := range map[string]func(i int) scenario.Aimed{
		"count": func(i int) scenario.Aimed { return scenario.Aimed{Nth: i + 1} },
		"time":  func(i int) scenario.Aimed { return scenario.Aimed{From: clock.Duration(i)} },
		"key":   func(i int) scenario.Aimed { return scenario.Aimed{Key: string(rune('a' + i))} },
	} {
		faults := make([]aimedFault, n)
		for i := range faults {
			faults[i] = aimedFault{Aimed: nth(i), kind: fault.Aimed(scenario.LateReply)}
		}
		x := newFaultIndex(faults)
		for i, a := range faults {
			groups := x.active(callPattern{key: a.Key}, int64(i))
			if len(groups) != 1 || groups[0] != a.group || len(a.group.byNth[a.Nth]) != 1 {
				t.Fatalf("%s: call %d visits %d groups, want only that of its fault", name, i, len(groups))
			}
			a.group.waiting--
			a.group.injectedAt = int64(i)
		}
	}
}
