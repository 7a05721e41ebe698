package check_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// refreshesToken keeps a token of an hour fresh. One long timer does not count a suspend, and a look at the date does.
func refreshesToken(checksDate bool) sim.Workload {
	const life = time.Hour
	return func(p *sim.Process) {
		wall := p.WallClock()
		for p.Context().Err() == nil {
			issued, due := p.TrueTime(), wall.Now().Add(life*3/4).Round(0)
			inUse, replace := context.WithCancel(p.Context())
			p.Go(func(p *sim.Process) {
				for refused := 0; clock.Sleep(inUse, p.WallClock(), time.Minute) == nil; {
					if p.TrueTime()-issued > life {
						refused++
					}
					if refused == 10 {
						p.Fatalf("requests keep using an expired token")
					}
				}
			})
			if checksDate {
				for wall.Now().Before(due) && clock.Sleep(p.Context(), wall, 2*time.Minute) == nil {
				}
			} else {
				clock.Sleep(p.Context(), wall, life*3/4)
			}
			replace()
		}
	}
}

// checksToken accepts the token of another client for some time, and from five minutes before its date. It should last an hour.
func checksToken(life time.Duration) sim.Workload {
	type token struct {
		date   time.Time
		issued time.Duration
	}
	return func(p *sim.Process) {
		shared := sim.Shared(p, "token", func() *atomic.Pointer[token] { return new(atomic.Pointer[token]) })
		shared.CompareAndSwap(nil, &token{p.WallClock().Now().Round(0), p.TrueTime()})
		for p.Sleep(time.Minute) == nil {
			token := shared.Load()
			trueAge, age := p.TrueTime()-token.issued, p.WallClock().Now().Sub(token.date)
			isAccepted := -5*time.Minute < age && age < life
			if isAccepted && trueAge > 90*time.Minute || !isAccepted && trueAge < 30*time.Minute {
				p.Fatalf("a token of %v is accepted: %v", trueAge, isAccepted)
			}
		}
	}
}

func TestAdvisedTTLReachesALongTimer(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	const scenarios = 100
	laptop := sim.Service().Nodes(0, 0).With("suspend").Skew(time.Second)
	broken, correct := refreshesToken(false), refreshesToken(true)

	s := newSearch(t, laptop, broken)
	const advice = `the timer of 45m at coverage_time_scale_test.go:\d+, which never fired: TTL\(45\*time.Minute\)`
	finish(t, s, scenarios).passes(t, advice, "!Length", "!Set Skew too")
	says(t, s.Coverage.Brief("test"), "Next: "+advice)

	check(t, laptop.Length(46*time.Minute), scenarios, broken).passes(t, "default TTL of 10s")
	check(t, laptop.TTL(45*time.Minute), scenarios, broken).fails(t, "expired token")
	check(t, laptop.TTL(45*time.Minute), 20, correct).passes(t, "!Set Skew too")
}

func TestAdvisedTTLReachesALifetimeWithoutATimer(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	sp := sim.Service().Nodes(0, 0)
	broken, correct := checksToken(1000*time.Hour), checksToken(time.Hour)

	s := newSearch(t, sp, broken)
	finish(t, s, 20).passes(t)
	says(t, s.Coverage.Brief("test"), "Next: .* default TTL of 10s. .* give its lifetime to TTL .* Set Skew too")

	check(t, sp.TTL(time.Hour).Skew(time.Minute), 20, broken).fails(t, "is accepted: true")
	check(t, sp.TTL(time.Hour).Skew(time.Minute), 20, correct).passes(t, "!Set Skew too")
	check(t, sp.TTL(time.Hour), 20, correct).fails(t, "Cause: the clock of")
}

func TestTTLIsAdvisedOnlyIfNothingHasGivenOne(t *testing.T) {
	t.Parallel()
	sleeps := func(lengths ...time.Duration) sim.Workload {
		return func(p *sim.Process) {
			p.Go(func(p *sim.Process) { clock.Sleep(p.Context(), p.WallClock(), lengths[0]) })
			clock.Sleep(p.Context(), p.WallClock(), lengths[len(lengths)-1])
		}
	}
	locksFirst := func(p *sim.Process) {
		simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), 5*time.Second)
		sleeps(time.Hour)(p)
	}
	const ofLength, ofTTL = `never fired: Length\(`, `Set Skew too`
	for name, c := range map[string]struct {
		space sim.Space
		work  sim.Workload
		want  []string
	}{
		"two timers":      {sim.Service(), sleeps(time.Hour, 2*time.Hour), []string{`TTL\(2\*time.Hour\)`, `!TTL\(time.Hour`}},
		"TTL of a space":  {sim.Service().TTL(time.Second), sleeps(time.Hour), []string{ofLength, "!" + ofTTL}},
		"TTL of a key":    {sim.Service(), locksFirst, []string{ofLength, "!" + ofTTL}},
		"no faults":       {sim.Service().Calm(), sleeps(time.Hour), []string{ofLength, "!" + ofTTL}},
		"too long for it": {sim.Service(), sleeps(48 * time.Hour), []string{ofLength, `!TTL\(`}},
	} {
		t.Run(name, func(t *testing.T) { check(t, c.space, 0, c.work, simtest.Control(false)).hasNoFailedRun(t, c.want...) })
	}
}

func TestFullSimulationIsAdvised(t *testing.T) {
	machines.Exclude(t)
	t.Parallel()
	brief := func(w sim.Workload) string {
		s := newSearch(t, sim.Tame(), w)
		finish(t, s, coverage.EnoughRuns).passes(t)
		return s.Coverage.Brief("test")
	}
	says(t, brief(func(*sim.Process) {}), `Clocks: .* package time drifts only in simtest/full`, "!Next:")
}
