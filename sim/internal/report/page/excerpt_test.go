package page

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// render returns the page of a scenario, and the chart in it.
func render(t *testing.T, sc scenario.Scenario, opts ...world.Option) (text string, c chart) {
	t.Helper()
	h, err := runner.Run(sc, opts...)
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	if err := HTML(&b, h, invariants.Check(h), Options{Scenario: h.Scenario}); err != nil {
		t.Fatal(err)
	}
	if b.Len() >= 5e6 {
		t.Errorf("the page has %d bytes", b.Len())
	}
	_, data, _ := strings.Cut(b.String(), `id="data">`)
	if err := json.NewDecoder(strings.NewReader(data)).Decode(&c); err != nil {
		t.Fatal(err)
	}
	return b.String(), c
}

func longPage(t *testing.T) (string, chart) { return render(t, longRunScenario()) }

// longRunScenario returns a minute of contention, in the middle of which all servers lose their keys.
func longRunScenario() scenario.Scenario {
	sc := scenario.Plain(3, 3)
	sc.Lock.Retry = scenario.Retry{Min: 5e6, Max: 50e6} // the many attempts make the run long
	for i := range 3 {
		sc.Clients[i].Repeat, sc.Clients[i].Steps[1] = 100, scenario.Step{Do: "hold", Key: "k", For: 4e9}
		sc.Faults = append(sc.Faults, scenario.Fault{Kind: "flush", On: sc.Nodes[i].Name, At: 30e9})
	}
	return sc
}

func TestLongRunHasFullDetailAroundTheViolation(t *testing.T) {
	t.Parallel()
	text, c := longPage(t)
	if !strings.Contains(text, "every event "+c.Detailed.String()) {
		t.Error("the page does not say what it leaves out")
	}
	if c.Detailed.distance(29e9) > 0 || c.Detailed.distance(31e9) > 0 {
		t.Errorf("the details go %v, and the violation is at 30 s", c.Detailed)
	}
	steps := slices.DeleteFunc(c.Lines, func(l line) bool { return l.Step == 0 })
	for i, l := range steps[1:] {
		detailed := c.Detailed.From < l.At && l.At < c.Detailed.To
		if gap := l.Step - steps[i].Step; gap < 1 || (detailed && gap > 1) {
			t.Fatalf("step %d follows step %d", l.Step, steps[i].Step)
		}
	}
	i := slices.IndexFunc(c.Leases, func(l lease) bool { return l.Subject })
	if i < 0 || len(c.Leases[i].Terms) != 1 || c.Leases[i].Terms[0].Allowance != 102e6 {
		t.Errorf("lease %d of %+v is the subject, want one with an allowance of 102ms", i, c.Leases)
	}
}

func TestLongLogLinesFitToo(t *testing.T) {
	t.Parallel()
	text, _ := render(t, scenario.Plain(1, 1), world.Do(func(p *world.Process) {
		for range 900 {
			p.Logf("%s", strings.Repeat("<", 1100)) // each takes six bytes in the page
		}
	}))
	if !strings.Contains(text, "The rest is left out") {
		t.Error("the page does not say that it leaves something out")
	}
}

func TestOverlappingSectionsAreDrawn(t *testing.T) {
	t.Parallel()
	_, c := render(t, scenario.Plain(2, 1), world.Do(func(p *world.Process) {
		if _, err := p.Lock().Acquire(p.Context(), "k", 1e9); err == nil {
			defer p.Critical("work")()
			p.Sleep(2e9)
		}
	}))
	if shown := slices.DeleteFunc(c.Leases, func(l lease) bool { return l.Key != c.Key }); len(shown) != 2 {
		t.Errorf("the page opens with %+v, want both sections", shown)
	}
}

// A lane without a bar says that its client was outside the section.
func TestSectionsBesideTheOverlapAreDrawn(t *testing.T) {
	t.Parallel()
	const batches = 3
	_, c := render(t, scenario.Plain(2, 1), world.Do(func(p *world.Process) {
		if _, err := p.Lock().Acquire(p.Context(), "k", 1e9); err != nil {
			return
		}
		for range batches {
			leave := p.Critical("work")
			p.Sleep(7e8)
			leave()
		}
	}))
	if shown := slices.DeleteFunc(c.Leases, func(l lease) bool { return l.Key != c.Key }); len(shown) != 2*batches {
		t.Errorf("the page opens with %+v, want %d sections of each client", shown, batches)
	}
}

// In a run without a lock, the verdict lists each section as a lease too.
func TestSectionsWithoutALockAreDrawnOnce(t *testing.T) {
	t.Parallel()
	_, c := render(t, scenario.Plain(2, 1), world.Do(func(p *world.Process) {
		defer p.Critical("work")()
		p.Sleep(1e9)
	}))
	if len(c.Leases) != 2 || !c.Leases[0].Section || !c.Leases[1].Section {
		t.Errorf("the page has %+v, want two sections", c.Leases)
	}
}
