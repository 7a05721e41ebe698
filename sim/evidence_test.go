package sim_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
)

// worksFor returns code that takes a lock, and stays in a critical section for some time.
func worksFor(ttl, work time.Duration) sim.Option {
	return sim.Do(func(p *sim.Process) {
		lock := p.Lock()
		if token, err := lock.Acquire(p.Context(), "k", ttl); err == nil {
			defer lock.Release(p.Context(), "k", token)
			defer p.Critical("k")()
			p.Sleep(work)
		}
	})
}

func TestRunWithoutStepsOrCodeIsAnError(t *testing.T) {
	t.Parallel()
	const want = "no client has steps or code"
	if _, err := sim.Test(sim.Generate(sim.Service(), 1)); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Test: got %v, want %q", err, want)
	}
	breaks := found(sim.Search{Space: sim.Service(), Seeds: 5})
	if len(breaks) != 1 || breaks[0].Err == nil || !strings.Contains(breaks[0].Err.Error(), want) {
		t.Errorf("Search: got %v, want one break with %q", breaks, want)
	}
}

func TestInconclusiveSearch(t *testing.T) {
	t.Parallel()
	const ttl = time.Second
	calm := sim.Drift(0).TTL(ttl).Nodes(1, 1).Clients(2, 2).Calm()
	down := calm.Edit(func(sc *sim.Scenario) { sc.Crash("A", 0, 0) })
	leads := sim.Do(func(p *sim.Process) {
		_ = redlock.Do(p.Context(), p.Lock(), "k", ttl, func(ctx context.Context, _ redlock.Token) error {
			return clock.Sleep(ctx, p.Clock(), time.Hour)
		})
	})
	acquires := func(then func(*sim.Process, redlock.Token)) sim.Option {
		return sim.Do(func(p *sim.Process) {
			if token, err := p.Lock().Acquire(p.Context(), "k", ttl); err == nil {
				p.Sleep(time.Hour)
				then(p, token)
			}
		})
	}
	outlasts := acquires(func(p *sim.Process, token redlock.Token) { p.Lock().Release(p.Context(), "k", token) })
	idles := acquires(func(*sim.Process, redlock.Token) {})
	for name, c := range map[string]struct {
		space sim.Space
		seeds uint64
		code  sim.Option
		want  string
	}{
		"the server is down":     {down, 20, worksFor(ttl, 0), "no lock was granted in 20 scenarios"},
		"too few seeds to tell":  {down, 3, worksFor(ttl, 0), ""},
		"the lease outlasts all": {calm, 20, worksFor(time.Hour, 50*time.Minute), "most runs ended before their first holder"},
		"the work outlasts all":  {calm, 20, outlasts, "most runs ended before their first holder"},
		"idle after its lease":   {calm, 20, idles, ""},
		"short work":             {calm, 20, worksFor(time.Hour, time.Millisecond), ""},
		"a leader":               {calm, 20, leads, ""},
		"code without a lock":    {down, 20, sim.Do(func(*sim.Process) {}), ""},
	} {
		var got string
		for _, b := range found(sim.Search{Space: c.space, Seeds: c.seeds, Jobs: 1}, c.code) {
			got += b.Violation.Text
			if b.Err != nil {
				got += b.Err.Error()
			}
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// A renewed lease reaches its deadline only if a partition cuts its holder off. Clocks within ±2 % need a factor of 0.0392.
func TestSearchLetsRenewalsFail(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	const ttl = 10 * time.Second
	renews := sim.Do(func(p *sim.Process) {
		_ = redlock.Do(p.Context(), p.Lock(), "k", ttl, func(ctx context.Context, _ redlock.Token) error {
			defer p.Critical("k")()
			return clock.Sleep(ctx, p.Clock(), 15*time.Second)
		})
	})
	for factor, isSafe := range map[float64]bool{0.01: false, 0.04: true} {
		space := sim.Drift(2 * clock.Percent).TTL(ttl).Factor(factor)
		breaks := found(sim.Search{Space: space, Seeds: 100, Jobs: 1}, renews)
		if isSafe != (len(breaks) == 0) {
			t.Errorf("a factor of %v has %d violations", factor, len(breaks))
		}
		for _, b := range breaks {
			if v, err := sim.Test(sim.Generate(space.ForWorkload(), b.Seed), renews); err != nil || v.OK() {
				t.Errorf("seed %d does not fail again: %v", b.Seed, err)
			}
		}
	}
}

func TestWrittenPauseIsNeverExcusedSilently(t *testing.T) {
	t.Parallel()
	sc := scenario.Plain(2, 3)
	sc.Lock.TTL = clock.Duration(30 * time.Second)
	sc.Pause("c1", 5*time.Second, 27*time.Second)
	sc.Start("c2", 31*time.Second)
	code := worksFor(30*time.Second, 10*time.Second)
	if v, err := sim.Test(sc, code); err != nil || v.OK() || v.Worst().Invariant != scenario.TwoHolders {
		t.Errorf("by hand: got %v and %v, want two holders", v.Err(), err)
	}
	if sc.Faults[0].Strict {
		t.Error("Test has changed the caller's scenario")
	}
	sc.Name, sc.About = "drift:1", "as if it were generated"
	if v, err := sim.Test(sc, code); err != nil || !v.OK() || !strings.Contains(strings.Join(v.Warnings, ";"), "Strict") {
		t.Errorf("generated: got %v, %v and the warnings %q, want only a warning", v.Err(), err, v.Warnings)
	}
}

// With perfect clocks and no latency, a key outlives its deadline by the factor's share of the TTL, the buffer, and the
// millisecond in which it expires.
func TestMarginIgnoresARelease(t *testing.T) {
	t.Parallel()
	const ttl, want = 10 * time.Second, 503 * time.Millisecond
	sc := scenario.Plain(1, 3)
	sc.Network, sc.Lock.Factor = sim.Scenario{}.Network, "0.05"
	for name, code := range map[string]sim.Option{
		"at once":         worksFor(ttl, 0),
		"at the deadline": worksFor(ttl, 9498*time.Millisecond),
		"never":           sim.Do(func(p *sim.Process) { _, _ = p.Lock().Acquire(p.Context(), "k", ttl); p.Sleep(ttl) }),
	} {
		v, err := sim.Test(sc, code)
		if margin, ok := v.Margin(); err != nil || !ok || (margin-want).Abs() > time.Millisecond {
			t.Errorf("a release %s: the margin is %v (%v, %v), want %v", name, margin, ok, err, want)
		}
	}
}
