package page

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/verdict"
	"driftlock/sim/scenario"
)

func TestFirstViewHasTheCauses(t *testing.T) {
	t.Parallel()
	const s = clock.Duration(time.Second)
	pauses := func(lasts clock.Duration, onsets ...clock.Duration) (faults []scenario.Fault) {
		for _, at := range onsets {
			faults = append(faults, scenario.Fault{Kind: "pause", On: "c1", At: at, For: lasts})
		}
		return faults
	}
	for name, c := range map[string]struct {
		faults []scenario.Fault
		want   clock.Duration
	}{
		"no fault":                    {nil, 43 * s},
		"one before the leases":       {pauses(s, 40*s), 40 * s},
		"one at the start":            {pauses(s, 0), 0},
		"one that lasts from then":    {pauses(60*s, 0), 43 * s},
		"too many to be the causes":   {pauses(s, 5*s, 10*s, 15*s, 20*s, 25*s), 43 * s},
		"others follow the violation": {pauses(s, 40*s, 50*s, 55*s, 60*s, 65*s), 40 * s},
	} {
		b := builder{
			chart: chart{At: int64(45 * s)},
			h:     &history.History{Scenario: scenario.Scenario{Faults: c.faults}},
			v:     verdict.Verdict{Violations: []verdict.Violation{{Invariant: scenario.TwoHolders}}},
		}
		if got := clock.Duration(b.firstCause(int64(43 * s))); got != c.want {
			t.Errorf("%s: the view begins at %v, want %v", name, got, c.want)
		}
	}
}
