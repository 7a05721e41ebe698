package scenario

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/network"
)

// Each kind of fault has a sentence of its own.
func TestWordsForFaults(t *testing.T) {
	t.Parallel()
	for _, kind := range fault.With(fault.OnClients | fault.OnServers) {
		f := Fault{Kind: kind, On: "A", At: 1e9, For: 1e9}
		if says := f.Says(&Scenario{}, []string{"A"}); strings.HasPrefix(says, kind+" of ") {
			t.Errorf("%s: %q", kind, says)
		}
	}
}

func TestFaultsOfOneMachineAreCheckedTogether(t *testing.T) {
	t.Parallel()
	pause := func(on string, at, lasts clock.Duration) Fault {
		return Fault{Kind: fault.Pause, On: on, At: at, For: lasts}
	}
	step := func(on string, by clock.Duration) Fault { return Fault{Kind: fault.Step, On: on, By: by} }
	for _, c := range []struct {
		faults []Fault
		want   string
	}{
		{[]Fault{pause("A", 5, 5), pause("B", 0, 9), pause("A", 0, 5), step("A", maxOffset), step("B", 1)}, "<nil>"},
		{
			[]Fault{pause("A", 8, 1), pause("B", 1, 1), pause("A", 20, 1), pause("A", 0, 9)},
			"faults[3].at: 0s: this pause overlaps with that of faults[0]",
		},
		{
			[]Fault{step("A", maxOffset), step("B", 1), step("A", -1), step("A", 1)},
			fmt.Sprintf("faults[2].by: A jumps by more than %v in all", maxOffset),
		},
	} {
		sc := Plain(1, 2)
		sc.Faults = c.faults
		if got := fmt.Sprint(sc.Check()); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestSideOfACutHasALimit(t *testing.T) {
	sc := Plain(1, 1)
	sc.Network.Cuts = []network.Cut{{From: slices.Repeat([]string{"c1"}, 3*MaxMachines), To: []string{"A"}}}
	if err := sc.Check(); err != nil {
		t.Error(err)
	}
	sc.Network.Cuts[0].From = append(sc.Network.Cuts[0].From, "c1")
	if err := sc.Check(); !strings.Contains(fmt.Sprint(err), "network.cuts[0].from: 193 names: the limit is 192") {
		t.Error(err)
	}
}

func TestSpeedHasNoExponent(t *testing.T) {
	for want, rate := range map[string]clock.Rate{
		"1000 ppm fast": clock.Ratio(10_009_999, 10_000_000),
		"0.11 % slow":   (-1100 * clock.PPM).Rate(),
		"1100 % fast":   clock.Ratio(12, 1),
	} {
		if got := Speed(rate); got != want {
			t.Errorf("%v: got %q, want %q", rate, got, want)
		}
	}
}
