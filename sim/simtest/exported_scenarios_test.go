package simtest_test

import (
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/replayproto"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/report/page"
	"driftlock/sim/scenario"
	"driftlock/sim/tune"
)

// ignoresItsLock has two holders whatever fault hits one client's call.
func ignoresItsLock(p *sim.Process) {
	p.Lock().TryAcquire(p.Context(), "k", 10*time.Second)
	p.Resource("stock").Write(p.Context())
	defer p.Critical("ship")()
	p.Sleep(5 * time.Second)
}

// TestExportsRepeatTheirRun lets each kind of aimed fault hit a failing run, and replays each export of that run.
func TestExportsRepeatTheirRun(t *testing.T) {
	machines.Exclude(t)
	testkit.Thorough(t)
	j := newJudge(t, ignoresItsLock)
	base := sim.Generate(sim.Service().Calm().Clients(3, 3).TTL(10*time.Second), 1)
	var struck []string
	for _, kind := range fault.AimedKinds {
		sc := base.Clone()
		sc.Aimed = []scenario.Aimed{{Kind: scenario.AimedKind(kind.Name), On: "c1"}}
		if strings.Contains(kind.Fields, "for") {
			sc.Aimed[0].For = clock.Duration(100 * time.Millisecond)
		}
		if kind.InCode() {
			sc.Aimed[0].Call, sc.Aimed[0].Key = fault.AtClock, "redlock.Do"
		}
		if err := sc.Check(); err != nil {
			t.Errorf("%s: %v", kind.Name, err)
			continue
		}
		o := j.Try(sc, judge.How{})
		if o.Kind != outcome.Violated {
			t.Fatalf("%s: the run has no violation: %v", kind.Name, o.Err)
		}
		if len(o.History.Injections) > 0 {
			struck = append(struck, kind.Name)
		}
		for name, exported := range exportsOf(t, o) {
			again := j.Try(exported, judge.How{})
			if !slices.Equal(exported.Aimed, sc.Aimed) || !exported.CheckedWith.Workload || again.Verdict.Hash != o.Verdict.Hash {
				t.Errorf("%s: %s doesn't repeat the run, or doesn't say that it needs code: %#v", kind.Name, name, exported)
			}
		}
	}
	if len(struck) < 8 {
		t.Errorf("only these faults have hit a call: %v", struck)
	}
}

var scenarioOfPage = regexp.MustCompile(`(?s)<pre id="scenario">(.*?)</pre>`)

// exportsOf returns the scenario of a failure of ignoresItsLock, as each export has it.
func exportsOf(t *testing.T, o *outcome.Outcome) map[string]sim.Scenario {
	t.Helper()
	must := func(sc sim.Scenario, err error) sim.Scenario {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return sc
	}
	var text strings.Builder
	if err := page.HTML(&text, report.Pictured(o), o.Shown(), report.Page(o, "", "", nil)); err != nil {
		t.Fatal(err)
	}
	exports := map[string]sim.Scenario{
		"the page":        must(scenario.Parse("page", []byte(html.UnescapeString(scenarioOfPage.FindStringSubmatch(text.String())[1])))),
		"the packed word": must(replayproto.Unpack(replayproto.Pack(report.ForFile(o)))),
	}

	replace := func(sc *sim.Scenario) { *sc = o.Scenario.Clone() }
	for found := range (sim.Search{Space: sim.Service().Edit(replace), First: o.Scenario.Seed, Seeds: 1, Jobs: 1}).Run(t.Context(), sim.Do(ignoresItsLock)) {
		exports["sim.Search"] = must(found.Scenario, found.Err)
	}
	g, err := tune.Experiment{
		Runs: 1, Jobs: 1,
		Workload: func(p *sim.Process, _ tune.Setting) { ignoresItsLock(p) },
		Edit:     func(sc *sim.Scenario, _ tune.Setting) { replace(sc) },
	}.Run(t.Context())
	if err != nil || g.Cells[0].Violation == nil || len(exports) != 3 {
		t.Fatalf("the search or the sweep has not found the failure: %v", err)
	}
	exports["the cell of a sweep"] = g.Cells[0].Violation.Scenario
	return exports
}
