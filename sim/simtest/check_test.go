package simtest

import (
	"driftlock/clock"
	"driftlock/internal/harness/judge"
	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"testing"
	"time"
)

// TestScenariosFitTheCode: correct code does not fail because it uses other TTLs than the space
// draws.
func TestScenariosFitTheCode(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	var c *judge.Search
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
			c = judge.NewSearch(j, sim.Tame())
		}
		if f := c.Seed(seed); f != nil {
			t.Fatalf("seed %d: %s", seed, f.Report("here", nil))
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
		if f := x.Try(sc); !f.Failed() || f.HasMismatchedTTL() != want {
			t.Errorf("a TTL of %v: %+v", ttl, f)
		}
	}
}
