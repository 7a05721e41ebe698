package findcause

import (
	"slices"
	"strings"
	"testing"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim/scenario"
)

func TestThousandsOfFaultsTakeFewExperiments(t *testing.T) {
	sc := scenario.Plain(1, 1)
	for i := range 2000 {
		sc.Faults = append(sc.Faults, scenario.Fault{Kind: "step", On: "c1", At: clock.Duration(i + 1), By: 1})
	}
	guilty, runs := sc.Faults[1234], 0
	why := atAnyTime(func(sc scenario.Scenario) bool {
		runs++
		return slices.Contains(sc.Faults, guilty)
	}).ofWork(sc)
	if len(why.Causes) != 1 || runs > 100 {
		t.Errorf("%d experiments found %q", runs, why.Causes)
	}
}

func TestThousandsOfCausesStopAtTheBound(t *testing.T) {
	testkit.Thorough(t)
	sc := scenario.Plain(1, 1)
	for i := range 2000 {
		at := clock.Duration(i+1) * 1e6
		sc.Faults = append(sc.Faults, scenario.Fault{Kind: "step", On: "c1", At: at, By: 1})
	}
	runs := 0
	why := atAnyTime(func(sc scenario.Scenario) bool {
		runs++
		return len(sc.Faults) == 2000
	}).ofWork(sc)
	if len(why.Causes) != fewFaults+1 || runs > 200 {
		t.Errorf("%d experiments found %d causes", runs, len(why.Causes))
	}
}

func TestClientWithTheRateOfAServerIsBlamedOnlyIfNeeded(t *testing.T) {
	sc := scenario.Plain(2, 1)
	for _, name := range []string{"A", "c1", "c2"} {
		sc.Drift(name, clock.Percent)
	}
	fast := sc.Nodes[0].Clock
	why := atAnyTime(func(sc scenario.Scenario) bool { return sc.Nodes[0].Clock == fast && sc.Clients[1].Clock == fast }).ofWork(sc)
	if want := []string{"the clocks of A and c2 run 1 % fast"}; !slices.Equal(why.Causes, want) {
		t.Errorf("got %q, want %q", why.Causes, want)
	}
}

// The space fixes a crash of each of four servers, so the crashes are tried outside of it.
func TestFixedFaultsThatStandInForEachOther(t *testing.T) {
	t.Parallel()
	sc := scenario.Plain(1, 4)
	for i, n := range sc.Nodes {
		sc.Faults = append(sc.Faults, scenario.Fault{Kind: "crash", On: n.Name, At: clock.Duration(i+1) * 1e9, For: 40e9})
	}
	for _, c := range []struct {
		name  string
		fails func(down string) bool
		want  string
	}{
		{"none", func(string) bool { return true }, ""},
		{"any two", func(down string) bool { return len(down) >= 2 }, "AB"},
		{"only C", func(down string) bool { return strings.Contains(down, "C") }, "C"},
		{"D and any other", func(down string) bool { return len(down) >= 2 && strings.Contains(down, "D") }, "AD"},
		{"B, as long as D is down", func(down string) bool { return down != "" && down != "ACD" }, "B"},
	} {
		failure := atAnyTime(func(changed scenario.Scenario) bool {
			down := ""
			for _, f := range changed.Faults {
				down += f.On
			}
			return c.fails(down)
		})
		failure.Inside = func(changed scenario.Scenario) bool { return slices.Equal(changed.Faults, sc.Faults) }
		named := ""
		for _, cause := range failure.ofWork(sc).Causes {
			named += cause[:1]
		}
		if named != c.want {
			t.Errorf("%s: the causes name the servers %q, want %q", c.name, named, c.want)
		}
	}
}

func atAnyTime(fails func(scenario.Scenario) bool) failure {
	rerun := func(sc scenario.Scenario) (int64, bool) { return scenario.Never, fails(sc) }
	return failure{At: scenario.Never, Rerun: rerun}
}
