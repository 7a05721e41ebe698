package check_test

import (
	"context"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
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

// No change of the scenario helps code that sets its own TTL and options, so the advice is calculated.
func TestCheckAdvisesCodeWithItsOwnSettingsOnBlackouts(t *testing.T) {
	thorough(t)
	reports := func(ttl time.Duration, options ...redlock.Option) sim.Workload {
		return func(p *sim.Process) {
			redlock.Do(p.Context(), p.Lock(options...), "report", ttl, func(ctx context.Context, _ redlock.Token) error {
				defer p.Critical("report")()
				return clock.Sleep(ctx, p.Clock(), 9*time.Second)
			})
		}
	}
	sp := sim.Service().Drift(600 * clock.PPM).Blackout(300 * time.Millisecond)
	check(t, sp, 100, reports(10*time.Second, redlock.WithClockDriftFactor(0.02))).fails(t, "a drift factor of 0.062 ")
	check(t, sp, 100, reports(500*time.Millisecond)).fails(t, "a TTL of 1.1s with a drift buffer of 602ms")
	check(t, sp, 100, reports(1100*time.Millisecond, redlock.WithClockDriftBuffer(602*time.Millisecond))).passes(t)
}

// A blackout counts twice for a lease of the user's own too, even if the search misses the rare run with both halves.
func TestCheckAdvisesALeaseOfYourOwnOnBlackouts(t *testing.T) {
	thorough(t)
	exports := func(allowance time.Duration) sim.Workload {
		return func(p *sim.Process) {
			ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 8*time.Second-allowance)
			defer cancel()
			if simredis.Client(p, "A").SetNX(ctx, "lock", "owner", 8*time.Second).Val() && ctx.Err() == nil {
				defer p.Critical("export")()
				<-ctx.Done()
			}
		}
	}
	sp := sim.Service().Nodes(1, 1).Drift(100 * clock.PPM).Blackout(2 * time.Second)
	check(t, sp, 300, exports(100*time.Millisecond)).fails(t, "end the work at least 4s before its key expires")
	check(t, sp, 20, exports(3900*time.Millisecond)).isRejected(t, "the blackouts of the space can take 4s")
	check(t, sp, 300, exports(4100*time.Millisecond)).passes(t)
}

// Neither drawn steps nor aimed ones exceed the bound, so code may rely on it.
func TestCodeMayRelyOnTheBoundOnSteps(t *testing.T) {
	machines.Thorough(t)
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
