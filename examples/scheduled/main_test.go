package main

import (
	"sync"
	"testing"
	"time"

	"github.com/jonboulle/clockwork"

	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

// The real gocron runs on three simulated machines, whose clocks drift apart: use "go tool replay test".
// A scheduler reads dates, so it keeps its production clock. p.Clock() is not a wall clock, and p.Context() would pass that
// clock to OncePerTick.
func TestEachTickRunsOnce(t *testing.T) {
	simtest.Check(t, sim.DriftCovered().Clients(3, 3).Without(scenario.ClockOffset), func(p *sim.Process) {
		runs := sim.Shared(p, "runs", func() *ticks { return new(ticks) })
		ctx := clockwork.AddToContext(p.Context(), clockwork.NewRealClock())
		scheduler, err := schedule(ctx, p.Lock(), func() {
			if tick := time.Now().Truncate(time.Second); runs.add(tick) > 1 {
				p.Fatalf("tick %v ran twice", tick)
			}
		})
		if err != nil {
			p.Fatalf("%v", err)
		}
		p.Sleep(6 * time.Second)
		scheduler.Shutdown()
	})
}

// ticks counts the runs of each tick.
type ticks struct {
	mu   sync.Mutex
	runs map[time.Time]int
}

func (t *ticks) add(tick time.Time) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.runs == nil {
		t.runs = map[time.Time]int{}
	}
	t.runs[tick]++
	return t.runs[tick]
}
