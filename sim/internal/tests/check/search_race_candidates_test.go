package check_test

import (
	"runtime"
	"testing"
	"time"
	"weak"

	"driftlock/clock"
	"driftlock/internal/job"
	"driftlock/sim"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/search/race"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// An openTarget allows any fault.
type openTarget struct{ race.Target }

func (*openTarget) Allows(string) bool { return true }

func TestSearchKeepsOnlyTheCallsOfItsExamples(t *testing.T) {
	sc, noted := scenario.Plain(1, 3), new(notes.Notes)
	sc.Until, sc.Inputs.Steps = clock.Duration(time.Hour), 100
	withNotes := world.WithRules(func(c *config.Config) { c.Output.Notes, c.Mode = noted, &config.Mode{Survey: true} })
	h, err := runner.Run(sc, simtest.InBubble(t), withNotes, sim.Do(func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		simtest.Repeat(p, map[string]func(){"count": func() { rdb.Incr(p.Context(), "n") }})
	}))
	if err != nil {
		t.Fatal(err)
	}
	var targets []weak.Pointer[openTarget]
	search := race.New(1, job.Whole)
	search.See(&outcome.Outcome{Scenario: sc, History: h, Notes: *noted}, func(int) race.Target {
		open := new(openTarget)
		targets = append(targets, weak.Make(open))
		return open
	})
	runtime.GC()
	kept := 0
	for _, open := range targets {
		if open.Value() != nil {
			kept++
		}
	}
	candidates := len(search.Candidates) // each has one example from a run
	if len(targets) <= candidates {
		t.Fatalf("%d calls are too few for this test", len(targets))
	}
	if kept == 0 || kept > candidates {
		t.Errorf("%d candidates keep %d of %d calls", candidates, kept, len(targets))
	}
}
