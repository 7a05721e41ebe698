package coverage

import (
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// addRun runs some code in a scenario, and adds that run to c.
func addRun(t *testing.T, c *Coverage, test Test, sc scenario.Scenario, code world.Workload) {
	t.Helper()
	h, err := runner.Run(sc, world.Do(code))
	if err != nil {
		t.Fatal(err)
	}
	test.Config, test.HasWorkload = new(config.Config), true
	c.Add(test, outcome.Of(sc, h, invariants.Check(h)))
}

// works returns code that holds a lock of 10s for some time, but not beyond its deadline.
func works(most time.Duration, options ...redlock.Option) world.Workload {
	return func(p *world.Process) {
		lock := p.Lock(options...)
		if token, err := lock.Acquire(p.Context(), "k", 10*time.Second); err == nil {
			leave := p.Critical("k")
			_ = p.Sleep(min(most, token.Remaining()))
			leave()
			_ = lock.Release(p.Context(), "k", token)
		}
	}
}

func TestPassNamesItsClocks(t *testing.T) {
	const (
		endedEarly = "all work ended before its deadline"
		fitted     = "until you state your clocks"
		uncovered  = "don't cover the space's clocks"
	)
	const ttl = 10 * time.Second
	frozen := space.Service().Drift(500 * clock.PPM).Blackout(300 * time.Millisecond)
	for name, c := range map[string]struct {
		space     space.Space
		code      world.Workload
		want, not []string
	}{
		"short work": {space.Drift(10 * clock.Percent), works(time.Second),
			[]string{"up to 10% fast or slow", "(0 reached", endedEarly, "need a factor of 0.182 at a TTL of 10s"},
			[]string{fitted}},
		"a factor that is enough": {space.Drift(clock.Percent), works(ttl, redlock.WithClockDriftFactor(0.0198)),
			[]string{"up to 1% fast or slow"}, []string{"(0 reached", endedEarly, fitted, uncovered}},
		"a factor that is just too small": {space.Drift(clock.Percent), works(time.Second, redlock.WithClockDriftFactor(0.0196)),
			[]string{"drift factor of 0.0196 and buffer of 2ms " + uncovered}, nil},
		"half of the buffer": {frozen, works(time.Second, redlock.WithClockDriftBuffer(302*time.Millisecond)),
			[]string{uncovered}, nil},
		"all of the buffer": {frozen, works(time.Second, redlock.WithClockDriftBuffer(602*time.Millisecond)),
			nil, []string{uncovered}},
		"no stated clocks": {space.Service(), works(ttl), []string{fitted}, []string{uncovered}},
		"perfect clocks":   {space.Drift(0), works(time.Second), []string{"none drifted"}, []string{"untested"}},
	} {
		var covered Coverage
		sp := c.space.TTL(ttl).ForWorkload()
		for seed := range uint64(5) {
			addRun(t, &covered, Test{DrawnFrom: new(sp.Settings())}, space.Generate(sp, seed), c.code)
		}
		for _, summary := range []string{covered.Brief(""), covered.Summary("")} {
			text := strings.Join(strings.Fields(summary), " ")
			for _, want := range c.want {
				if !strings.Contains(text, want) {
					t.Errorf("%s: no %q in\n%s", name, want, summary)
				}
			}
			for _, not := range c.not {
				if strings.Contains(text, not) {
					t.Errorf("%s: %q in\n%s", name, not, summary)
				}
			}
		}
	}
}

// The author of a fixed scenario may mean it to end early, or to show a refusal. A search may not.
func TestFixedScenarioNeedsLessEvidence(t *testing.T) {
	short, late, down := scenario.Plain(2, 1), scenario.Plain(1, 1), scenario.Plain(1, 1)
	short.Length(time.Second)
	late.Lock.NodeTimeout, late.Lock.GiveUp = clock.Duration(20*time.Second), clock.Duration(20*time.Second)
	late.Network.Rules = []network.Rule{{To: "A", Late: clock.Duration(12 * time.Second)}}
	down.Crash("A", 0, 0)
	code := works(time.Minute, redlock.WithRetry(redlock.NoRetry()))
	for _, c := range []struct {
		sc            scenario.Scenario
		want          string
		passesIfFixed bool
	}{
		{short, "most runs ended before their first holder was done", true},
		{late, "no lock was granted", true},
		{down, "no lock was granted", false},
	} {
		for _, isFixed := range []bool{false, true} {
			var covered Coverage
			for range EnoughRuns {
				addRun(t, &covered, Test{IsFixed: isFixed}, c.sc, code)
			}
			got := covered.Inconclusive(CodeIsCorrect)
			if passes := isFixed && c.passesIfFixed; passes != (got == nil) || got != nil && got.What != c.want {
				t.Errorf("%q, fixed %v: got %+v", c.want, isFixed, got)
			}
		}
	}
}

func TestRunThatEndsDuringALeaseSaysSo(t *testing.T) {
	const endedEarly, cutOff = "all work ended before its deadline", "a run ended during a lease"
	for work, want := range map[time.Duration]string{time.Second: endedEarly, time.Minute: cutOff} {
		sc := scenario.Plain(1, 1)
		sc.Length(5 * time.Second)
		sc.Clients[0].Clock.Rate = clock.Ratio(95, 100)
		var covered Coverage
		addRun(t, &covered, Test{IsFixed: true}, sc, works(work))
		if got := covered.Brief(""); !strings.Contains(got, want) {
			t.Errorf("work of %v: no %q in\n%s", work, want, got)
		}
	}
}
