package margin_test

import (
	"strings"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/search/margin"
	"driftlock/sim/simtest"
)

// trustsFor returns a holder that trusts its key of 10 s for some time, and works for up to 2 s of that.
func trustsFor(validity time.Duration) sim.Workload {
	return func(p *sim.Process) {
		deadline := p.Clock().Now().Add(validity)
		if setsLock(p, clientWithoutRetries(p)) && p.Clock().Until(deadline) > 0 {
			exportsFor(p, min(2*time.Second, p.Clock().Until(deadline)))
		}
	}
}

func TestMeasurementStopsAtItsBudget(t *testing.T) {
	margin.SetBudget(t, 2000) // enough to begin the first cut point, and no other
	for validity, want := range map[time.Duration]struct{ summary, warning string }{
		8500 * time.Millisecond: {summary: `not measured for "export": the measurement has spent its budget of runs. ` +
			`Let the code make fewer requests in the test, or give the space a shorter Length. The smallest gap so far is 1.5`},
		11 * time.Second: {summary: "The measurement is incomplete: the measurement has spent", warning: "The drift margin is -"},
	} {
		code := world.WorkloadOf(sim.Do(trustsFor(validity)))
		j := judge.New(judge.Case{Test: t, Workload: code, Options: []sim.Option{simtest.InBubble(t)}})
		defer j.Close()
		s := search.New(j, space.Space(sim.Service().Drift(0).TTL(10*time.Second)), search.Config{})
		if _, err := s.Margins(func() bool { return true }); err != nil {
			t.Fatal(err)
		}
		if left := s.Coverage.Plan.Unmeasured(); len(left) != 1 || left[0].Reason != searchplan.OutOfRuns {
			t.Errorf("a validity of %v has the margins %v, want one that has run out of runs", validity, s.Coverage.Margins())
		}
		oneLine := func(text string) string { return strings.Join(strings.Fields(text), " ") }
		if summary := oneLine(s.Coverage.Summary("test")); !strings.Contains(summary, want.summary) {
			t.Errorf("want %q in: %s", want.summary, summary)
		}
		warnings := oneLine(s.Coverage.Warnings().String())
		if !strings.Contains(warnings, want.warning) || want.warning == "" && strings.Contains(warnings, "drift margin") {
			t.Errorf("want the warning %q about the margin, got: %s", want.warning, warnings)
		}
	}
}
