package schedule

import (
	"context"
	"os"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"
	_ "driftlock/sim/simtest/full"
)

func runsEachTickOnce(t *testing.T, every func(context.Context, time.Duration, func(time.Time))) {
	simtest.Check(t, sim.Service().Skew(time.Second), func(p *sim.Process) {
		ran := map[int64]bool{}
		every(p.Context(), 10*time.Second, func(tick time.Time) {
			if ran[tick.Unix()] {
				p.Fatalf("the job of %s ran twice", tick.UTC().Format(time.TimeOnly))
			}
			ran[tick.Unix()] = true
			p.Reached("a job runs")
		})
	}, simtest.Sometimes("a job runs"))
}

// To see the report: FAIL=1 go test -run 'TestEvery$' -rapid.seed=1 -rapid.nofailfile
func TestEvery(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
	runsEachTickOnce(t, Every)
}

func TestEveryOnce(t *testing.T) { runsEachTickOnce(t, EveryOnce) }
