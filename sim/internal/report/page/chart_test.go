package page

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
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
			v:     invariants.Verdict{Violations: []invariants.Violation{{Invariant: scenario.TwoHolders}}},
		}
		if got := clock.Duration(b.firstCause(int64(43 * s))); got != c.want {
			t.Errorf("%s: the view begins at %v, want %v", name, got, c.want)
		}
	}
}

func chartOfCatalogue(t *testing.T, name string) chart {
	t.Helper()
	sc, err := scenario.Load("../../generate/catalog/" + name + ".json")
	if err != nil {
		t.Fatal(err)
	}
	_, c := render(t, sc)
	return c
}

func TestFirstViewHasTheLeasesOfALateWrite(t *testing.T) {
	t.Parallel()
	c := chartOfCatalogue(t, "s14-delayed-store-write")
	if len(c.Leases) != 2 || c.Home.From > c.Leases[0].From || c.Home.To < c.At {
		t.Errorf("the view goes %v, but the leases are %+v, and the write is at %d", c.Home, c.Leases, c.At)
	}
}

func TestOnlyLeasesWithKeysKeepOthersOut(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{"doc-local-mutex": false, "slow-clock": true} {
		if c := chartOfCatalogue(t, name); c.Leases[0].Backed != want || c.Leases[1].Backed != want {
			t.Errorf("%s has the leases %+v, want Backed = %v", name, c.Leases, want)
		}
	}
}

// severalKeysScenario has two holders of the first key. A third client holds the second key beyond the end of the chart.
func severalKeysScenario(first, second string) scenario.Scenario {
	sc := scenario.Plain(3, 1)
	for i, key := range []string{first, first, second} {
		sc.Clients[i].Repeat = 0
		sc.Clients[i].Steps = []scenario.Step{
			{Do: "sleep", For: []clock.Duration{1e9, 2e9, 6e9}[i]}, {Do: "acquire", Key: key}, {Do: "sleep", For: 2e9},
		}
	}
	sc.Faults = []scenario.Fault{{Kind: "flush", On: "A", At: 1.5e9}}
	return sc
}

func TestLeaseIsMarkedIfTheChartCutsIt(t *testing.T) {
	t.Parallel()
	_, c := render(t, severalKeysScenario("orders", "stock"))
	if len(c.Leases) != 3 {
		t.Fatalf("the leases are %+v", c.Leases)
	}
	for _, l := range c.Leases {
		if isCut := l.Key == "stock"; (l.To > c.End) != isCut || (l.Exclusive > c.End) != isCut {
			t.Errorf("the chart ends at %d, and has the lease %+v", c.End, l)
		}
	}
}
