package check_test

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"

	"pgregory.net/rapid"
)

var factorPattern = regexp.MustCompile(`a drift factor of ([\d.]+)`)

// wholeLease returns a scenario without latency in which one client uses all of its lease.
func wholeLease(ttl time.Duration) scenario.Scenario {
	sc := scenario.Plain(1, 1)
	sc.Lock.TTL, sc.Lock.Factor, sc.Until = clock.Duration(ttl), "0", clock.Duration(3*ttl)
	sc.Network = scenario.Scenario{}.Network
	sc.Clients[0].Repeat = 0
	sc.Clients[0].Steps = []scenario.Step{{Do: "acquire", Key: "k"}, {Do: "hold", Key: "k", Percent: 100}}
	return sc
}

// advisedFactor saves a failing scenario, reads it back, and returns the factor that is recommended for it.
func advisedFactor(t *testing.T, sc scenario.Scenario) (factor, text string) {
	t.Helper()
	sc, err := scenario.Parse("saved", sc.AppendJSON(nil))
	if err != nil {
		t.Fatal(err)
	}
	text = strings.Join(findcause.Why(sc, verdictOf(t, sc)).Prevention, "\n")
	match := factorPattern.FindStringSubmatch(text)
	if match == nil {
		t.Fatalf("no factor in %q for\n%s", text, sc.AppendJSON(nil))
	}
	return match[1], text
}

// The failure has one clock that drifts by half of the bound. Its advice must hold for all clocks within the
// bound, with any TTL, latency and workload.
func TestAdviceHoldsWithinItsBound(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	for example := range 30 {
		ppm := rapid.Int64Range(2, 300).Example(example)*1000 + int64(example)
		bound := clock.Drift(ppm) * clock.PPM
		failure := wholeLease(10 * time.Second)
		failure.ClockBound.DriftPPM = ppm
		failure.Clients[0].Clock.Rate = (-bound / 2).Rate()
		factor, _ := advisedFactor(t, failure)
		for seed := range 20 {
			ttl := time.Duration(rapid.IntRange(10, 60_000).Example(seed)) * time.Millisecond
			sc := space.Generate(space.Drift(bound).Factor(factor).TTL(ttl), uint64(20*example+seed))
			sc.Lock.Buffer = clock.Duration(redlock.DefaultDriftBuffer)
			if err := verdictOf(t, sc).Err(); err != nil {
				t.Fatalf("%s with the recommended factor %s: %v", sc.Name, factor, err)
			}
		}
	}
}

func TestAdviceCoversJumpsAtAnyTime(t *testing.T) {
	t.Parallel()
	sc := wholeLease(10 * time.Second)
	sc.ClockBound = scenario.ClockBound{DriftPPM: 50_000, Jump: 1e9}
	sc.Faults = []scenario.Fault{{Kind: "step", On: "A", At: 1e9, By: 1e8}}
	factor, text := advisedFactor(t, sc)
	if factor != "0.2" || !strings.Contains(text, "±5 %") || !strings.Contains(text, "by 1s in all, for a TTL of 10s") {
		t.Errorf("the advice is %q", text)
	}
	sc.Lock.Factor = factor
	sc.Clients[0].Clock.Rate, sc.Nodes[0].Clock.Rate = clock.Ratio(95, 100), clock.Ratio(105, 100)
	for at := clock.Duration(0); at < 10e9; at += 5e8 {
		sc.Faults[0].At, sc.Faults[0].By = at, 1e9
		if err := verdictOf(t, sc).Err(); err != nil {
			t.Errorf("a jump at %v: %v", at, err)
		}
	}
}

func TestCodeWithItsOwnFactorGetsAdvice(t *testing.T) {
	t.Parallel()
	sc := wholeLease(10 * time.Second)
	sc.Clients[0].Clock.Rate = clock.Ratio(95, 100)
	work := world.Do(func(p *world.Process) {
		p.Lock(redlock.WithClockDriftFactor(0.001)).Acquire(p.Context(), "k", 10*time.Second)
		p.Sleep(20 * time.Second)
	})
	v, err := outcome.Test(sc, work)
	if err != nil {
		t.Fatal(err)
	}
	why := findcause.Why(sc, v, work)
	if len(why.Prevention) > 0 || !strings.HasPrefix(strings.Join(why.Advice, ""), "a drift factor of 0.1 ") {
		t.Errorf("%+v, want a factor that is not said to be tried", why)
	}
}

// The option overrides each factor that the diagnosis tries, and the overstay also needs a fault that stops the renewals.
func TestRenewedLockWithItsOwnFactorIsAdvisedALargerOne(t *testing.T) {
	thorough(t)
	const ttl = 10 * time.Second
	work := func(p *sim.Process) {
		lock := p.Lock(redlock.WithClockDriftFactor(0.01), redlock.WithRenewInterval(3*time.Second))
		redlock.Do(p.Context(), lock, "k", ttl, func(ctx context.Context, _ redlock.Token) error {
			defer p.Critical("work")()
			return clock.Sleep(ctx, p.Clock(), 12*time.Second)
		})
	}
	r := check(t, sim.Service().Clients(2, 2).Nodes(1, 1).Drift(clock.Percent), 20, work)
	says(t, r.text, `0\.02`, "!no setting that was tried")
}
