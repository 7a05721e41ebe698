package check_test

import (
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// A violation that only the judge sees must shrink like any other.
func TestLateWorkShrinks(t *testing.T) {
	machines.Thorough(t)
	sc := service(
		scenario.Fault{Kind: "suspend", On: "c1", At: 2 * second, For: 12 * second},
		scenario.Fault{Kind: "pause", On: "c2", At: 40 * second, For: second},
		scenario.Fault{Kind: "pause", On: "A", At: 45 * second, For: second},
		scenario.Fault{Kind: "pause", On: "c1", At: 50 * second, For: second},
	)
	sc.Clients[1].Start = second / 2
	j := newJudge(t, laptopLease{section: 500 * time.Millisecond}.run)
	found := j.Try(sc, judge.How{})
	if found.Violation == nil || !invariants.Check(found.History).OK() {
		t.Fatal("the judge must find a violation that the verdict lacks")
	}
	d := advise.New(j).Confirm(found).Diagnose(func(d advise.Diagnoser, o *outcome.Outcome) (sim.Scenario, *findcause.Explanation) {
		return d.ShrinkWithin(t.Context(), space.Space{}, o)
	})
	if len(d.Scenario.Faults) != 1 || len(d.Why.Causes) != 1 {
		t.Errorf("%d of %d faults are left, with the causes %q", len(d.Scenario.Faults), len(found.Scenario.Faults), d.Why.Causes)
	}
}
