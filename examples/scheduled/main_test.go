package main

import (
	"sync"
	"testing"
	"time"

	"github.com/go-co-op/gocron/v2"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

// The real gocron runs in the simulator, on three replicas whose clocks drift apart.
func TestEachTickRunsOnce(t *testing.T) {
	simtest.Check(t, sim.DriftCovered().Clients(3, 3).Without("offset"), func(p *sim.Process) {
		runs := sim.Shared(p, "runs", func() *ticks { return new(ticks) })
		scheduler, err := schedule(p.Context(), p.Lock(), func() {
			if tick := p.Clock().Now().Truncate(time.Second); runs.add(tick) > 1 {
				p.Fatalf("tick %v ran twice", tick)
			}
		}, gocron.WithClock(p.Clock()))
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
