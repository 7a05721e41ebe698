package simtest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

// TestScenariosStayInTheirSpace: whatever rapid takes away, a lock withstands the rest, and what is set stays.
func TestScenariosStayInTheirSpace(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	tame, slow := simtest.Scenarios(sim.Tame()), simtest.Scenarios(sim.Tame().Latency(time.Second, time.Second))
	for seed := range scenarioCount(200, 5000) {
		sc := tame.Example(seed)
		if err, unmet := sc.Check(), invariants.Assumptions(&sc); err != nil || len(unmet) > 0 {
			t.Fatalf("%v %v in %#v", err, unmet, sc)
		}
		if sc.Live != nil || sc.Lock.MinValidity > 0 || len(sc.Resources) > 0 {
			t.Fatalf("not for a workload: %#v", sc)
		}
		if n := slow.Example(seed).Network; n.Reply.Delay.Min != 1e9 {
			t.Fatalf("the latency was set to 1s: %#v", n)
		}
	}
}

// TestGeneratorsOfParts: the parts make a valid scenario, and reach their limits but never pass them.
func TestGeneratorsOfParts(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	for seed := range 200 {
		sc := scenario.Plain(2, 3)
		rate := simtest.Rates(20_000 * clock.PPM).Example(seed)
		sc.Clients[0].Clock.Rate = rate
		sc.Network = simtest.Networks(50*time.Millisecond, 0.1).Example(seed)
		path := sc.Network.Request
		drift := scenario.ClockBound{}.Including(&sc).DriftPPM
		sc.Faults = simtest.Faults(sc).Example(seed)
		beyond := drift > 20_000 || max(path.Delay.Min, path.Delay.Max) > 50e6 || path.LossPPM > 100_000
		if err := sc.Check(); err != nil || beyond {
			t.Fatalf("%v in %#v", err, sc)
		}
		fmt.Fprintf(&log, "%#v %#v %#v\n", rate, sc.Network, sc.Faults)
	}
	for _, want := range strings.Fields(`+20000ppm -20000ppm "max":"50ms" "loss_ppm":100000 "pause" "suspend" "step"
		"crash","on":"c1" "crash","on":"A" "rate" "freeze" "failover" "evict" "flush"`) {
		if !strings.Contains(log.String(), want) {
			t.Errorf("%s was never drawn", want)
		}
	}
}
