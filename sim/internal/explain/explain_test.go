package explain

import (
	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/verdict"
	"driftlock/sim/scenario"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Each scenario that breaks a promise lists the causes. The ones in testdata were once
// explained wrongly, when the program argued instead of trying.
func TestCauses(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, pattern := range []string{"testdata/*.json", "../base/catalog/*.json"} {
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) < 10 {
			t.Fatalf("%s: %d files, %v", pattern, len(files), err)
		}
		for _, file := range files {
			t.Run(filepath.Base(file), func(t *testing.T) {
				t.Parallel()
				sc, v := test(t, file)
				if how := v.Mismatch(sc.Expect); len(how) > 0 {
					t.Fatal(strings.Join(how, "; "))
				}
				if why := Why(sc, v); why != nil && !slices.Equal(why.Causes, sc.Expect.Causes) {
					t.Errorf("causes\n%q, want\n%q", why.Causes, sc.Expect.Causes)
				}
			})
		}
	}
}

func test(t *testing.T, file string) (scenario.Scenario, verdict.Verdict) {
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
		"stopped-clock":                           {"no setting that was tried helps: take away one of the causes"},
		"fence-from-wrong-clock":                  nil, // the lock has a bug
		"../../base/catalog/scheduled-job-locked": {"redlock.OncePerTick, whose lock outlives the job"},
	} {
		sc, v := test(t, "testdata/"+name+".json")
		if got := Why(sc, v).Prevention; !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

// A worker that goes on after its lock has ended breaks the promise with perfect
// clocks, servers and links. None of the faults around it is to blame.
func TestTheBugIsInTheCode(t *testing.T) {
	t.Parallel()
	sc, _ := test(t, "../base/catalog/chrony-slew.json")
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
	lines := Why(sc, v, work).Paragraphs()
	if len(lines) != 1 || !strings.Contains(lines[0].Text, "the bug is in the clients' code") {
		t.Errorf("%q", lines)
	}
}
