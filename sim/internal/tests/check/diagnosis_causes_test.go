package check_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// Each scenario that breaks a promise lists the causes. The ones in findcause/testdata were once
// explained wrongly, when the program argued instead of trying.
func TestCauses(t *testing.T) {
	testkit.Thorough(t)
	testkit.Slow(t)
	t.Parallel()
	for _, pattern := range []string{"../../findcause/testdata/*.json", "../../generate/catalog/*.json"} {
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) < 10 {
			t.Fatalf("%s: %d files, %v", pattern, len(files), err)
		}
		for _, file := range files {
			t.Run(filepath.Base(file), func(t *testing.T) {
				t.Parallel()
				sc, v := testFile(t, file)
				if how := v.Mismatch(sc.Expect); len(how) > 0 {
					t.Fatal(strings.Join(how, "; "))
				}
				if why := findcause.Why(sc, v); why != nil && !slices.Equal(why.Causes, sc.Expect.Causes) {
					t.Errorf("causes\n%q, want\n%q", why.Causes, sc.Expect.Causes)
				}
			})
		}
	}
}

func testFile(t *testing.T, file string) (scenario.Scenario, invariants.Verdict) {
	t.Helper()
	sc, err := scenario.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	v, err := outcome.Test(sc)
	if err != nil {
		t.Fatal(err)
	}
	return sc, v
}

// Only changes that were tried and helped are recommended.
func TestPrevention(t *testing.T) {
	t.Parallel()
	for name, want := range map[string][]string{
		"extension-lost-by-crash": {"servers that write every change to disk (appendfsync always)", "starting a crashed server again only after 10s, the longest TTL"},
		"fast-servers": {"a drift factor of 0.17 (redlock.WithClockDriftFactor): " +
			"with the default drift buffer it covers every clock within ±8.34 % of true time"},
		"fence-numbers-lost-by-crash": {"servers that write every change to disk (appendfsync always)"},
		"jump-ends-quarantine":        {"correcting all clocks slowly (chrony: maxslewrate 500, maxdrift 500, no makestep; set the clock once with chronyd -q, before Redis and the clients start)", "starting a crashed server again only after 10s, the longest TTL"},
		"sleeping-holder": {"the lock's default clock (no redlock.WithClock), which never jumps and counts a suspend on Linux. " +
			"If the scenario's ProgramClock stands for a hypervisor that stops it, only fencing tokens help"},
		"stopped-clock":                               {"no setting that was tried helps: take away one of the causes"},
		"fence-from-wrong-clock":                      nil, // the lock has a bug
		"../../generate/catalog/scheduled-job-locked": {"redlock.OncePerTick, whose lock outlives the job"},
	} {
		sc, v := testFile(t, "../../findcause/testdata/"+name+".json")
		if got := findcause.Why(sc, v).Prevention; !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

// A worker that goes on after its lock has ended breaks the promise with perfect
// clocks, servers and links. None of the faults around it is to blame.
func TestTheBugIsInTheCode(t *testing.T) {
	t.Parallel()
	sc, _ := testFile(t, "../../generate/catalog/chrony-slew.json")
	sc.Faults = append(sc.Faults, scenario.Fault{Kind: "crash", On: "E", At: 1e9, For: clock.Duration(1e9)})
	work := world.Do(func(p *world.Process) {
		l := p.Lock()
		if _, err := l.Acquire(p.Context(), "k", 5e9); err == nil {
			p.Holds("k", p.Clock().Now().Add(6e9))
			p.Sleep(6e9)
		}
	})
	v, err := outcome.Test(sc, work)
	if err != nil || v.OK() {
		t.Fatal(v.OK(), err)
	}
	lines := findcause.Why(sc, v, work).Rows()
	if len(lines) != 1 || !strings.Contains(lines[0].Texts[0], "the bug is in the clients' code") {
		t.Error(lines)
	}
}

// In five-crashes the third crash lets c2 in. The others would have done so later, whatever kind they are of,
// and wherever the file lists them.
func TestLaterFaultsAreNoCause(t *testing.T) {
	machines.Thorough(t)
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
		sc, _ := testFile(t, "../../findcause/testdata/five-crashes.json")
		edit(&sc)
		causes := findcause.Why(sc, verdictOf(t, sc)).Causes
		slices.Sort(causes)
		names := func(cause, server string) bool {
			return strings.HasPrefix(cause, server+" ") && !strings.Contains(cause, ", or ")
		}
		if !slices.EqualFunc(causes, []string{"A", "B", "C"}, names) {
			t.Errorf("%s: the causes are %q, want the faults of A, B and C", name, causes)
		}
	}
}
