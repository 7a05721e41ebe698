package check_test

import (
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/scenario"
)

// explainHolder lets one client hold a lock until its deadline. It returns nil if that violates nothing.
func explainHolder(t *testing.T, f scenario.Fault, options func(*sim.Process) []redlock.Option) *findcause.Explanation {
	t.Helper()
	sc := scenario.Plain(1, 1)
	sc.Faults = []scenario.Fault{f}
	holds := sim.Do(func(p *sim.Process) {
		if token, err := p.Lock(options(p)...).Acquire(p.Context(), "k", 10*time.Second); err == nil {
			p.Sleep(token.Remaining())
		}
	})
	h, err := runner.Run(sc, holds)
	if err != nil {
		t.Fatal(err)
	}
	return findcause.Why(sc, invariants.Check(h), holds)
}

func noOptions(*sim.Process) []redlock.Option { return nil }

// A Skew turns plain drift into a fault, which looks like a correction by a time daemon but for its size.
func TestFactorComesFirstForPlainDrift(t *testing.T) {
	for rate, want := range map[clock.Rate]string{
		clock.Ratio(102, 100): "a drift factor of 0.04",
		clock.Ratio(13, 12):   "correcting all clocks slowly",
	} {
		drift := scenario.Fault{Kind: fault.Rate, On: "A", For: clock.Duration(20 * time.Second), Rate: rate}
		why := explainHolder(t, drift, noOptions)
		if why == nil || len(why.Prevention) != 2 || !strings.HasPrefix(why.Prevention[0], want) {
			t.Errorf("at a rate of %v, got %+v, want %q first", rate, why, want)
		}
	}
}

func TestClockThatStopsInASuspendIsNamed(t *testing.T) {
	const second = clock.Duration(time.Second)
	suspend := scenario.Fault{Kind: fault.Suspend, On: "c1", At: second, For: 5 * second}
	why := explainHolder(t, suspend, func(p *sim.Process) []redlock.Option {
		return []redlock.Option{redlock.WithClock(p.WallClock())}
	})
	if why == nil || !strings.Contains(why.Cause(), "p.WallClock()") || strings.Contains(why.Cause(), "has a bug") {
		t.Fatalf("the cause does not name the clock: %+v", why)
	}
	if len(why.Advice) != 1 || !strings.Contains(why.Advice[0], "leave out redlock.WithClock") {
		t.Errorf("the advice is %q", why.Advice)
	}
	if why := explainHolder(t, suspend, noOptions); why != nil {
		t.Errorf("after that advice, the run still fails: %+v", why)
	}
}
