package check_test

import (
	"context"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
)

func TestCheckAdvisesTheFactorForItsStepsAndBlackouts(t *testing.T) {
	thorough(t)
	bills := func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(), "billing", 15*time.Second, func(ctx context.Context, _ redlock.Token) error {
			defer p.Critical("billing")()
			return clock.Sleep(ctx, p.Clock(), 40*time.Second)
		})
	}
	sp := sim.Service().Drift(300 * clock.PPM).Step(200 * time.Millisecond)
	check(t, sp, 300, bills).fails(t, "the clock of A jumped ahead by 200ms", "Prevent: a drift factor of 0.014 ")
	check(t, sp.Factor("0.014"), 100, bills).passes(t)

	sp = sim.Service().Drift(300 * clock.PPM).Blackout(200 * time.Millisecond)
	check(t, sp, 300, bills).fails(t, "Prevent: a drift factor of 0.028 ")
	check(t, sp.Factor("0.028"), 100, bills).passes(t)
}

// Neither drawn steps nor aimed ones exceed the bound, so code may rely on it.
func TestCodeMayRelyOnTheBoundOnSteps(t *testing.T) {
	t.Parallel()
	tolerates := func(most time.Duration) sim.Workload {
		return func(p *sim.Process) {
			last := p.WallClock().Now().Round(0)
			for p.Sleep(time.Second) == nil {
				now := p.WallClock().Now().Round(0)
				if back := time.Second - now.Sub(last); back > most+time.Millisecond {
					p.Fatalf("went back by %v", back)
				}
				last = now
			}
		}
	}
	sp := sim.Service().Nodes(0, 0).Step(3 * time.Second)
	check(t, sp, 30, tolerates(3*time.Second)).passes(t)
	check(t, sp, 30, tolerates(2*time.Second)).fails(t, "went back by")
}
