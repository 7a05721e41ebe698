package check_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/invariants/staleness"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// calmOnWallClock returns a scenario without faults, whose one client uses the wall clock.
func calmOnWallClock() sim.Scenario {
	sc := scenario.Plain(1, 1)
	sc.Service = &scenario.Service{Recovery: 30 * second, Shutdown: second}
	sc.Clients[0].ProgramClock = scenario.Wall
	return sc
}

// eachFault runs a subtest for each row of the table of faults, on each machine that it can strike.
// Its scenario has only that fault, from 5 s to 7 s.
func eachFault(t *testing.T, test func(*testing.T, sim.Scenario, scenario.Fault)) {
	for on, trait := range map[string]fault.Trait{"c1": fault.OnClients, "A": fault.OnServers} {
		for _, kind := range fault.With(trait) {
			f, fields := scenario.Fault{Kind: kind, On: on, At: 5 * second}, fault.Of(kind).Fields
			if strings.Contains(fields, "for") {
				f.For = 2 * second
			} else if strings.Contains(fields, "by") {
				f.By = 2 * second
			}
			if strings.Contains(fields, "rate") {
				f.Rate = clock.Ratio(11, 10)
			}
			if strings.Contains(fields, "key") {
				f.Key = "*"
			}
			sc := calmOnWallClock()
			sc.Faults = []scenario.Fault{f}
			t.Run(kind+" on "+on, func(t *testing.T) { test(t, sc, f) })
		}
	}
}

// isNoticed checks that a client of Redis sees other times or replies in a scenario than without faults.
func isNoticed(t *testing.T, sc sim.Scenario) {
	observe := func(sc sim.Scenario) (seen string) {
		_, err := runner.Run(sc, simtest.InBubble(t), sim.Do(func(p *sim.Process) {
			rdb, ctx := simredis.Client(p, "A"), p.Context()
			for i := 0; i < 10 && p.Sleep(time.Second) == nil; i++ {
				seen += fmt.Sprintln(p.Clock().Now(), rdb.PTTL(ctx, "k"), rdb.Set(ctx, "k", i, time.Minute))
			}
		}))
		if err != nil {
			t.Fatal(err)
		}
		return seen
	}
	usual := observe(calmOnWallClock())
	if observe(calmOnWallClock()) != usual {
		t.Fatal("two runs differ, so a difference shows nothing")
	}
	if observe(sc) == usual {
		t.Errorf("a client sees the same with and without the fault:\n%s", usual)
	}
}

func TestCodeNoticesEachFault(t *testing.T) {
	eachFault(t, func(t *testing.T, sc sim.Scenario, _ scenario.Fault) { isNoticed(t, sc) })
	for _, kind := range fault.AimedKinds {
		switch kind.Victim {
		case fault.Commit, fault.Statement, fault.Session, fault.Receiver, fault.Goroutine, fault.Readings:
			continue // these need a database, a peer or machines, and are tested with those
		}
		sc := calmOnWallClock()
		sc.Aimed = []scenario.Aimed{{Kind: scenario.AimedKind(kind.Name), On: "c1", Call: "SET"}}
		if strings.Contains(kind.Fields, "for") {
			sc.Aimed[0].For = 2 * second
		}
		t.Run(kind.Name, func(t *testing.T) { isNoticed(t, sc) })
	}
}

// The test measures what a fault does to the clocks, and asks each place that reckons with wrong clocks.
func TestBoundsOnClocksKnowEachFault(t *testing.T) {
	staleUntil := func(sc sim.Scenario) clock.Duration {
		return staleness.Ends(&history.History{Scenario: sc}, staleness.Span{}, sc.Until)
	}
	eachFault(t, func(t *testing.T, sc sim.Scenario, f scenario.Fault) {
		var m node.Machine
		machine.Set(&m, scenario.Clock{}, sc.Faults, f.On, &node.Config{})
		var moved clock.Duration
		for _, kind := range []scenario.ClockKind{scenario.Wall, scenario.Monotonic, scenario.Boot} {
			gain := clock.Duration(m.Clock(kind).At(int64(sc.Until))) - sc.Until
			moved = cmp.Or(moved, gain)
			sc.Clients[0].ProgramClock = kind
			expiresEarly, trustsTooLong := f.On == "A" && gain > 0, f.On == "c1" && gain < 0
			if (expiresEarly || trustsTooLong) && invariants.Assumptions(&sc) == nil {
				t.Errorf("the clock %q moves by %v, but verdict.Assumptions would blame the lock", kind, gain)
			}
			bound := scenario.ClockBound{}.Including(&sc)
			if expiresEarly && gain > bound.Jump+f.For/1e6*clock.Duration(bound.DriftPPM) {
				t.Errorf("the clock %q gains %v, but ClockBound.Including gives %+v", kind, gain, bound)
			}
			if allowed := staleUntil(sc) - staleUntil(calmOnWallClock()); allowed < -gain {
				t.Errorf("the clock %q loses %v, but staleness.Ends allows for only %v", kind, -gain, allowed)
			}
		}
		if hasTrait := fault.Of(f.Kind).Has(fault.ChangesClocks); hasTrait != (moved != 0) {
			t.Errorf("a clock moves by %v, but the trait ChangesClocks is %v", moved, hasTrait)
		}
	})
}
