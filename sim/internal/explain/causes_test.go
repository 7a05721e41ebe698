package explain

import (
	"os"
	"slices"
	"strings"
	"testing"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim/internal/space"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// In five-crashes the third crash lets c2 in. The others would have done so later, whatever kind they are of,
// and wherever the file lists them.
func TestLaterFaultsAreNoCause(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(*scenario.Scenario){
		"reversed": func(sc *scenario.Scenario) { slices.Reverse(sc.Faults) },
		"latency":  func(sc *scenario.Scenario) { sc.Network = scenario.Plain(1, 1).Network },
		"flushes": func(sc *scenario.Scenario) {
			for i, f := range sc.Faults {
				sc.Faults[i] = scenario.Fault{Kind: "flush", On: f.On, At: clock.Duration(i+1) * 6e8}
			}
		},
		"a slow clock that would tell later": func(sc *scenario.Scenario) {
			sc.Clients[0].Clock.Rate = clock.Ratio(9, 10)
			sc.Clients[0].Steps[1] = scenario.Step{Do: "hold", Key: "k", Percent: 100}
		},
		"a late message": func(sc *scenario.Scenario) {
			sc.Network.Rules = []network.Rule{{From: "c1", Nth: 3, Late: 9e9}}
		},
	} {
		sc, _ := test(t, "testdata/five-crashes.json")
		edit(&sc)
		causes := Why(sc, judge(t, sc)).Causes
		slices.Sort(causes)
		names := func(cause, server string) bool {
			return strings.HasPrefix(cause, server+" ") && !strings.Contains(cause, ", or ")
		}
		if !slices.EqualFunc(causes, []string{"A", "B", "C"}, names) {
			t.Errorf("%s: the causes are %q, want the faults of A, B and C", name, causes)
		}
	}
}

// In random scenarios, the causes alone bring the violation about, and none begins after it.
func TestCausesAreEnoughAndEarlier(t *testing.T) {
	t.Parallel()
	count := 20
	if os.Getenv("DRIFTLOCK_LONG") == "1" {
		count = 300
	}
	for seed, explained := uint64(1), 0; explained < count; seed++ {
		sc := space.Generate(space.Faulty(), seed)
		v := judge(t, sc)
		if v.OK() {
			continue
		}
		explained++
		worst, cause := v.Worst(), Why(sc, v).Cause()
		var others []change
		for _, d := range deviations(sc) {
			named := strings.Contains(cause, d.text)
			if named && int64(d.at) > worst.At {
				t.Errorf("seed %d: %q comes after %q", seed, d.text, worst.Text)
			}
			if !named && !d.usual {
				others = append(others, d)
			}
		}
		if _, found := Recurrence(worst, judge(t, without(sc, others))); !found {
			t.Errorf("seed %d: %q is not enough for %q", seed, cause, worst.Text)
		}
	}
}

func TestThousandsOfFaultsTakeFewExperiments(t *testing.T) {
	sc := scenario.Plain(1, 1)
	for i := range 2000 {
		sc.Faults = append(sc.Faults, scenario.Fault{Kind: "step", On: "c1", At: clock.Duration(i + 1), By: 1})
	}
	guilty, runs := sc.Faults[1234], 0
	why := atAnyTime(func(sc scenario.Scenario) bool {
		runs++
		return slices.Contains(sc.Faults, guilty)
	}).Work(sc, false)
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
	}).Work(sc, false)
	if len(why.Causes) != fewFaults+1 || runs > 200 {
		t.Errorf("%d experiments found %d causes", runs, len(why.Causes))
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
		for _, cause := range failure.Work(sc, false).Causes {
			named += cause[:1]
		}
		if named != c.want {
			t.Errorf("%s: the causes name the servers %q, want %q", c.name, named, c.want)
		}
	}
}

func atAnyTime(fails func(scenario.Scenario) bool) Failure {
	rerun := func(sc scenario.Scenario) (int64, bool) { return scenario.Never, fails(sc) }
	return Failure{At: scenario.Never, Rerun: rerun}
}
