package simtest_test

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/search"
	"driftlock/sim/scenario"
)

// TestScenariosFitTheCode: correct code does not fail because it uses other TTLs than the space
// draws.
func TestScenariosFitTheCode(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	var c *search.Search
	j := newJudge(t, func(p *sim.Process) {
		ttl := 5 * time.Second
		if p.Client() == "c3" {
			ttl = 50 * time.Millisecond
		}
		if token, err := p.Lock().Acquire(p.Context(), "k", ttl); err == nil {
			p.Sleep(token.Remaining())
		}
	})
	for seed := range uint64(scenarioCount(100, 300)) {
		if seed%10 == 0 { // as at the beginning of a test
			c = search.New(j, space.Space(sim.Tame()), search.Config{})
		}
		if f := c.Seed(seed); f != nil {
			t.Fatalf("seed %d: %s", seed, report.Of(f, "here", nil))
		}
		if c.Coverage.Mismatched > 0 {
			t.Fatalf("seed %d was drawn for another TTL", seed)
		}
	}
}

// TestKeptForAnotherTTL: if a scenario was kept for a shorter TTL, the code does not fail
// because of what no lock promises for a longer one.
func TestKeptForAnotherTTL(t *testing.T) {
	t.Parallel()
	sc := sim.Generate(sim.DriftCovered().Nodes(3, 3).Clients(1, 1).TTL(time.Second).Factor("0.01"), 1)
	for i := range sc.Nodes {
		sc.Nodes[i].Quarantine = clock.Duration(1100 * time.Millisecond)
		sc.Faults = append(sc.Faults, scenario.Fault{Kind: "crash", On: sc.Nodes[i].Name, At: clock.Duration(500 * time.Millisecond), For: 1})
	}
	for ttl, want := range map[time.Duration]bool{time.Second: false, 10 * time.Second: true} {
		x := newJudge(t, func(p *sim.Process) {
			if _, err := p.Lock().Acquire(p.Context(), "k", ttl); err == nil {
				p.Holds("k", p.Clock().Now().Add(2*ttl))
				p.Sleep(2 * ttl)
			}
		})
		if f := x.Try(sc, judge.How{}); !f.Failed() || f.HasMismatchedTTL() != want {
			t.Errorf("a TTL of %v: %+v", ttl, f)
		}
	}
}

func TestSharedNamesAreTheUsers(t *testing.T) {
	var names []string
	_, err := sim.Run(scenario.Plain(1, 1), sim.Do(func(p *sim.Process) {
		p.Resource("ledger").Write(p.Context())
		for _, name := range []string{"ledger", "resource ledger"} {
			p.Shared(name, func() any { names = append(names, name); return nil })
		}
	}))
	if err != nil || len(names) != 2 {
		t.Errorf("made %q: %v", names, err)
	}
}
