package check_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/jonboulle/clockwork"
)

// This file tests locks on hand-written clocks, whose speed the simulator cannot know.

const wayOut = `simtest.AllowWarnings("unjudged-clock")`

type handWritten struct {
	clockwork.Clock
	now func() time.Time
}

func (c handWritten) Now() time.Time { return c.now() }

// A reading turns the time that a machine has counted into the time that a hand-written clock has counted.
type reading func(time.Duration) time.Duration

func perMille(speed time.Duration) reading {
	return func(d time.Duration) time.Duration { return d * speed / 1000 }
}

// A holderJob is what a client does with its token.
type holderJob func(*sim.Process, redlock.Locker, redlock.Token)

// outlives never releases its token, and never asks it either.
func outlives(p *sim.Process, _ redlock.Locker, _ redlock.Token) { p.Sleep(3 * leaseTTL) }

func releasesAfter(d time.Duration) holderJob {
	return func(p *sim.Process, l redlock.Locker, token redlock.Token) {
		p.Sleep(d)
		l.Release(p.Context(), "k", token)
	}
}

func extendsAfter(d time.Duration) holderJob {
	return func(p *sim.Process, l redlock.Locker, token redlock.Token) {
		p.Sleep(d)
		l.TryExtend(p.Context(), "k", token, leaseTTL)
		outlives(p, l, token)
	}
}

// takeAndDo polls for a lock on the machine's clock, so that the lock's own clock need not sleep.
func takeAndDo(p *sim.Process, l redlock.Locker, job holderJob) {
	for range 40 {
		if token, err := l.TryAcquire(p.Context(), "k", leaseTTL); err == nil {
			job(p, l, token)
			return
		}
		if p.Sleep(time.Duration(200+p.Rand("wait", 200))*time.Millisecond) != nil {
			return
		}
	}
}

func onClock(read reading, job holderJob) sim.Option {
	return sim.Do(func(p *sim.Process) {
		start := p.Clock().Now()
		own := handWritten{p.Clock(), func() time.Time { return start.Add(read(p.Clock().Since(start))) }}
		takeAndDo(p, p.Lock(redlock.WithClock(own)), job)
	})
}

// twoInTurn returns a scenario without faults in which c1 gets the lock first.
func twoInTurn() sim.Scenario {
	sc := scenario.Plain(2, 3)
	sc.Clients[1].Start = clock.Duration(time.Second)
	return sc
}

// tameScenarios have pauses, crashes and late messages, and nothing that a lock need not withstand.
func tameScenarios() (all []sim.Scenario) {
	for seed := range uint64(60) {
		all = append(all, sim.Generate(sim.Tame().ForWorkload().TTL(leaseTTL).Clients(2, 3), seed))
	}
	return all
}

// withEachDriver calls f with the options for coroutines, and with those for a bubble.
func withEachDriver(t *testing.T, f func(t *testing.T, driver ...sim.Option)) {
	t.Run("coroutines", func(t *testing.T) { f(t) })
	t.Run("bubble", func(t *testing.T) { f(t, simtest.InBubble(t)) })
}

func TestForeignClockIsChecked(t *testing.T) {
	coarse := func(step time.Duration) reading {
		return func(d time.Duration) time.Duration { return d.Truncate(step) }
	}
	stepsBack := func(d time.Duration) time.Duration {
		if d > 5*time.Second {
			return d - time.Second
		}
		return d
	}
	cases := map[string]struct {
		read  reading
		job   holderJob
		fails bool
	}{
		"true speed":                {read: perMille(1000), job: outlives},
		"slow within the factor":    {read: perMille(997), job: outlives},
		"extended while overdue":    {read: perMille(997), job: extendsAfter(9910 * time.Millisecond)},
		"fast":                      {read: perMille(1200), job: outlives},
		"in steps of 10 ms":         {read: coarse(10 * time.Millisecond), job: outlives},
		"frozen, released in time":  {read: perMille(0), job: releasesAfter(9950 * time.Millisecond)},
		"frozen, its holder exits":  {read: perMille(0), job: func(*sim.Process, redlock.Locker, redlock.Token) {}},
		"half speed":                {read: perMille(500), job: outlives, fails: true},
		"slow beyond the factor":    {read: perMille(989), job: outlives, fails: true},
		"slow, extended":            {read: perMille(950), job: extendsAfter(5 * time.Second), fails: true},
		"frozen":                    {read: perMille(0), job: outlives, fails: true},
		"frozen, released too late": {read: perMille(0), job: releasesAfter(10003 * time.Millisecond), fails: true},
		"in steps of 3 s":           {read: coarse(3 * time.Second), job: outlives, fails: true},
		"stepped back":              {read: stepsBack, job: outlives, fails: true},
	}
	withEachDriver(t, func(t *testing.T, driver ...sim.Option) {
		for name, c := range cases {
			options := append(driver, onClock(c.read, c.job))
			v := verdictOf(t, twoInTurn(), options...)
			if v.OK() == c.fails || len(v.Leases) == 0 || len(v.Bugs()) > 0 {
				t.Errorf("%s: %d leases, %d bugs of the lock; violation: %v", name, len(v.Leases), len(v.Bugs()), v.Err())
			}
			if !c.fails {
				continue
			}
			for _, x := range v.Violations {
				if !strings.Contains(x.Text, wayOut) {
					t.Errorf("%s: the violation does not name the option: %s", name, x.Text)
				}
			}
			if v := verdictOf(t, twoInTurn(), append(options, simtest.AllowWarnings("unjudged-clock"))...); !v.OK() {
				t.Errorf("%s, with the option: %v", name, v.Err())
			}
		}
	})
}

// clock.Drifting has the same speed, and its deadline is calculated.
func TestObservedLeaseEndsWithItsToken(t *testing.T) {
	sc := scenario.Plain(1, 3)
	exact := verdictOf(t, sc, sim.Do(func(p *sim.Process) {
		halfSpeed := clock.Drifting(p.Clock(), clock.Ratio(1, 2))
		takeAndDo(p, p.Lock(redlock.WithClock(halfSpeed)), outlives)
	}))
	observed := verdictOf(t, sc, onClock(perMille(500), outlives))
	early := time.Duration(exact.Leases[0].TrustEnds - observed.Leases[0].TrustEnds)
	if early < 0 || early > leaseTTL/256 {
		t.Errorf("the observed lease ends %v before its token", early)
	}
}

func TestForeignClockUnderFaults(t *testing.T) {
	testkit.Thorough(t)
	anHourAhead := func(d time.Duration) time.Duration { return d + time.Hour }
	job := extendsAfter(3 * time.Second)
	withEachDriver(t, func(t *testing.T, driver ...sim.Option) {
		caught := 0
		for seed, sc := range tameScenarios() {
			if v := verdictOf(t, sc, append(driver, onClock(anHourAhead, job))...); !v.OK() {
				t.Errorf("seed %d, a correct clock: %v", seed, v.Err())
			}
			v := verdictOf(t, sc, append(driver, onClock(perMille(500), job))...)
			if bugs := v.Bugs(); len(bugs) > 0 {
				t.Errorf("seed %d blames the lock for a slow clock: %s", seed, bugs[0].Text)
			}
			if !v.OK() {
				caught++
			}
		}
		if caught < 30 {
			t.Errorf("only %d scenarios fail on a clock at half speed", caught)
		}
	})
}

// The clock loses 2 s while the acquire is in flight, so even the assumed deadline lies beyond the expiry of the keys.
func TestClockThatLagsInRequestIsTheCause(t *testing.T) {
	sc := scenario.Plain(1, 3)
	sc.Lock.NodeTimeout, sc.Lock.GiveUp = clock.Duration(5*time.Second), clock.Duration(5*time.Second)
	sc.Network.Reply.Delay.Min, sc.Network.Reply.Delay.Max = clock.Duration(4*time.Second), clock.Duration(5*time.Second)
	for name, job := range map[string]holderJob{"overdue": outlives, "released": releasesAfter(7 * time.Second)} {
		work := onClock(perMille(500), job)
		v := verdictOf(t, sc, work)
		if v.OK() {
			t.Fatalf("%s: no violation", name)
		}
		if cause := findcause.Why(sc, v, work).Cause(); !strings.Contains(cause, "a slow clock") || strings.Contains(cause, "bug") {
			t.Errorf("%s: the cause is %q", name, cause)
		}
	}
}

func TestForeignClockIsReadOnlyWhenOverdue(t *testing.T) {
	readingsWhileAsleep := func(d time.Duration, options ...sim.Option) (n int64) {
		var readings atomic.Int64
		frozen := func(time.Duration) time.Duration { readings.Add(1); return 0 }
		sleeps := func(p *sim.Process, _ redlock.Locker, _ redlock.Token) {
			before := readings.Load()
			p.Sleep(d)
			n = readings.Load() - before
		}
		verdictOf(t, scenario.Plain(1, 3), append(options, onClock(frozen, sleeps))...)
		return n
	}
	if n := readingsWhileAsleep(9 * time.Second); n != 0 {
		t.Errorf("%d readings before the assumed deadline", n)
	}
	if n := readingsWhileAsleep(50*time.Second, simtest.AllowWarnings("unjudged-clock")); n != 0 {
		t.Errorf("%d readings in spite of the option", n)
	}
	if n := readingsWhileAsleep(50 * time.Second); n == 0 || n > 100 {
		t.Errorf("%d readings of a token that never ends, want 1 to 100", n)
	}
}

func TestCachedClockCatchesUpAfterPause(t *testing.T) {
	sc := twoInTurn()
	sc.Faults = []scenario.Fault{{Kind: "pause", On: "c1", At: clock.Duration(5 * time.Second), For: clock.Duration(20 * time.Second)}}
	work := sim.Do(func(p *sim.Process) {
		var cached atomic.Pointer[time.Time]
		cached.Store(new(p.Clock().Now()))
		p.Go(func(q *sim.Process) {
			for q.Sleep(10*time.Millisecond) == nil {
				cached.Store(new(q.Clock().Now()))
			}
		})
		takeAndDo(p, p.Lock(redlock.WithClock(handWritten{p.Clock(), func() time.Time { return *cached.Load() }})), outlives)
	})
	withEachDriver(t, func(t *testing.T, driver ...sim.Option) {
		if v := verdictOf(t, sc, append(driver, work)...); !v.OK() {
			t.Error(v.Err())
		}
	})
}

// verdictOf runs a scenario without a bubble.
func verdictOf(t *testing.T, sc sim.Scenario, opts ...sim.Option) invariants.Verdict {
	t.Helper()
	v, err := outcome.Test(sc, opts...)
	if err != nil {
		t.Fatal(err)
	}
	return v
}
