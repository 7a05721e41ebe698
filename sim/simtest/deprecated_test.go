package simtest

import (
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/sim"
)

func TestDeprecatedBubble(t *testing.T) {
	checks := flag.Lookup("rapid.checks").Value
	defer checks.Set(checks.String())
	checks.Set("20")
	finished := 0
	Bubble(t, sim.DriftCovered().Calm().Clients(2, 2), func(p *sim.Process) {
		lock := p.Lock()
		token, err := lock.Acquire(p.Context(), "k", time.Second)
		if err != nil {
			return
		}
		defer lock.Release(p.Context(), "k", token)
		<-time.After(10 * time.Millisecond)
		if time.Now().Year() == 2000 { // the time of a bubble
			finished++
		}
	})
	if finished == 0 {
		t.Error("the workload never ran in a bubble")
	}
}

func TestDeprecatedReport(t *testing.T) {
	row := Report(t, "careless", func(p *sim.Process) redlock.Locker {
		if p.Name() == "c3" {
			panic("boom")
		}
		return p.Lock(redlock.WithClockDriftFactor(0), redlock.WithClockDriftBuffer(0))
	})
	for what, is := range map[string]func(Cell) bool{
		"passes":                func(c Cell) bool { return !c.Worse() && c.Broken == nil },
		"fails as redlock does": func(c Cell) bool { return !c.Worse() && c.Broken != nil },
		"fails alone":           func(c Cell) bool { return c.Worse() && c.Redlock == nil && c.Text != "" },
		"panics":                func(c Cell) bool { return c.Worse() && c.Err != nil },
	} {
		if !slices.ContainsFunc(row.Cells, is) {
			t.Errorf("there is no scenario in which the lock %s", what)
		}
	}
}

func TestDeprecatedRowString(t *testing.T) {
	text := Row{Lock: "mine", Cells: []Cell{
		{Scenario: "a", Claim: "clocks", Broken: []sim.Invariant{1}, Text: "both held it"},
		{Scenario: "b", Claim: "pauses"},
	}}.String()
	for _, want := range []string{
		"| mine | 0 of 1 | 1 of 1 | 1 of 2 |\n| redlock | 1 of 1 | 1 of 1 | 2 of 2 |",
		"where redlock is not:\n  a: [two-holders]: both held it",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}
