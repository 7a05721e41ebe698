package space

import (
	"slices"
	"strings"
	"testing"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/scenario"
)

func TestHostsComeBack(t *testing.T) {
	for _, c := range []struct {
		space Space
		want  string
	}{
		{Service(), "crash partition pause reset shutdown step"},
		{Service().Durable(), "partition pause reset step"},
		{Faulty().ForWorkload(), "partition pause step"},
	} {
		var seen []string
		for seed := range uint64(300) {
			sc := Generate(c.space.Hosts("store"), seed)
			if err := sc.Check(); err != nil || sc.Service != nil && new(Service()).disturbances(&sc) > 0 {
				t.Fatalf("%v\n%s", err, sc.AppendJSON(nil))
			}
			seen = append(seen, troublesOf(&sc, "store")...)
		}
		if got := strings.Join(slices.Compact(slices.Sorted(slices.Values(seen))), " "); got != c.want {
			t.Errorf("%s: a host met %s, want %s", c.space.Name(), got, c.want)
		}
	}
}

func TestHostThatStaysDownIsOutside(t *testing.T) {
	sp := Service().Calm().Hosts("store")
	sc := Generate(sp, 1)
	for down, want := range map[clock.Duration]int{0: 1, 1: 0} {
		sc.Faults = []scenario.Fault{{Kind: fault.Crash, On: "store", For: down}}
		if got := new(Service()).disturbances(&sc); got != want {
			t.Errorf("with a crash for %v, %d faults reach into the calm time, want %d", down, got, want)
		}
	}
}

func troublesOf(sc *scenario.Scenario, host string) (kinds []string) {
	for _, f := range sc.Faults {
		if f.On == host && f.For == 0 && fault.Of(f.Kind).Has(fault.EndsProgram) {
			kinds = append(kinds, "for good")
		} else if f.On == host {
			kinds = append(kinds, f.Kind)
		}
	}
	for _, cut := range sc.Network.Cuts {
		if slices.Contains(cut.To, host) {
			kinds = append(kinds, "partition")
		}
	}
	return kinds
}

func TestNamesOfHosts(t *testing.T) {
	for _, name := range []string{"", "c2", "A", "http://store"} {
		if err := Service().Hosts(name).Check(); err == nil || !strings.Contains(err.Error(), "the host") {
			t.Errorf("%q: %v", name, err)
		}
	}
}
