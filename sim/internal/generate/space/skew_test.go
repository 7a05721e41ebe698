package space

import (
	"slices"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/scenario"
)

func TestSkewIsKeptAndUsedUp(t *testing.T) {
	for _, most := range []time.Duration{0, time.Millisecond, 500 * time.Millisecond, time.Hour} {
		for _, sp := range []Space{Service(), Service().Nodes(3, 3).Length(time.Hour), Service().Hosts("db")} {
			widest := clock.Duration(0)
			for seed := range uint64(100) {
				sc := Generate(sp.Skew(most), seed)
				if err := sc.Check(); err != nil {
					t.Fatalf("Skew(%v), seed %d: %v", most, seed, err)
				}
				widest = max(widest, machine.Skew(&sc))
			}
			if widest != clock.Duration(most) {
				t.Errorf("with Skew(%v), clocks are up to %v apart", most, widest)
			}
		}
	}
}

func TestSkewBoundsEachClass(t *testing.T) {
	for _, class := range namesOf(allClasses) {
		for seed := range uint64(20) {
			sc := Generate(Service().Nodes(1, 3).With(class).Skew(time.Millisecond), seed)
			if apart := machine.Skew(&sc); apart > clock.Duration(time.Millisecond) {
				t.Fatalf("With(%q), seed %d: clocks are %v apart despite Skew(1ms): see room.fit", class, seed, apart)
			}
		}
	}
}

func TestSkewRefusesBadValues(t *testing.T) {
	for _, most := range []time.Duration{-time.Second, 1 << 62} {
		if Service().Skew(most).Check() == nil {
			t.Errorf("Skew(%v) is accepted", most)
		}
	}
}

// Whenever a lease begins, some scenario has a slow holder and a fast server for all of its TTL.
func TestSkewLeavesDriftAtAnyMoment(t *testing.T) {
	const ttl, length = 10 * time.Second, 4 * time.Minute
	sp := Service().Drift(clock.Percent).Skew(500 * time.Millisecond).Length(length)
	var scenarios []scenario.Scenario
	for seed := range uint64(2000) {
		scenarios = append(scenarios, Generate(sp, seed))
	}
	for begins := time.Duration(0); begins+ttl <= length; begins += ttl {
		drifts := func(sc scenario.Scenario, name string, direction int) bool {
			return slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool {
				covers := f.At <= clock.Duration(begins) && f.At+f.For >= clock.Duration(begins+ttl)
				return f.Kind == fault.Rate && f.On == name && covers && f.Rate == nearly((clock.Drift(direction)*clock.Percent).Rate())
			})
		}
		isWorst := func(sc scenario.Scenario) bool { return drifts(sc, "c1", -1) && drifts(sc, "A", 1) }
		if !slices.ContainsFunc(scenarios, isWorst) {
			t.Errorf("no scenario has the worst clocks for a lease that begins at %v", begins)
		}
	}
}
