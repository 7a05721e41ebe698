package schedule

import (
	"context"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestEvery", F: TestEvery},
}

func runsEachTickOnce(t *testing.T, every func(context.Context, time.Duration, func(time.Time))) {
	simtest.RequireMachines(t)
	simtest.Check(t, sim.Service().Skew(time.Second), func(p *sim.Process) {
		ran := map[int64]bool{}
		every(p.Context(), 10*time.Second, func(tick time.Time) {
			if ran[tick.Unix()] {
				p.Fatalf("the job of %s ran twice", tick.UTC().Format(time.TimeOnly))
			}
			ran[tick.Unix()] = true
		})
	})
}

func TestEvery(t *testing.T) {
	runsEachTickOnce(t, Every)
}
