package check_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simredis"

	"github.com/redis/go-redis/v9"
)

// This file tests leases in which something comes between the grant and the work. A key of 10 s lives for at least 9.95 s, and a
// holder's clock is up to 0.5 % slow.

// clientWithTimeout returns a client that sends each command once.
func clientWithTimeout(p *sim.Process, timeout time.Duration) *redis.Client {
	options := simredis.Options(p, "A")
	options.ReadTimeout, options.DialTimeout, options.MaxRetries = timeout, timeout, -1
	rdb := redis.NewClient(options)
	p.Cleanup(func() { rdb.Close() })
	return rdb
}

// A waiter asks for a key until it has it, waits, and works until its deadline.
type waiter struct {
	trusts, timeout time.Duration
	sleeps          time.Duration // after its grant
	period          time.Duration // of a ticker that it has started before, and whose next tick it waits for; 0: none
}

func (w waiter) run(p *sim.Process) {
	rdb, clock, started := clientWithTimeout(p, w.timeout), p.Clock(), p.Clock().Now()
	for ok := true; ok; ok = p.Sleep(2900*time.Millisecond) == nil {
		deadline := clock.Now().Add(w.trusts)
		if !rdb.SetNX(p.Context(), "lock", p.Name(), leaseTTL).Val() {
			continue
		}
		p.Sleep(w.sleeps)
		if w.period > 0 {
			p.Sleep(w.period - clock.Since(started)%w.period)
		}
		if left := clock.Until(deadline); left > 0 {
			stays(left)(p)
			return
		}
	}
}

func TestRivalsWaitIsNoMargin(t *testing.T) {
	thorough(t)
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		waiter
		want     func(result, *testing.T, ...string)
		patterns []string
	}{
		"a ticker hides no overlap": {
			waiter{leaseTTL, 3 * time.Second, 0, time.Second}, result.fails, []string{`margin is -(9[89]|10[0-3])ms`},
		},
		"a ticker adds nothing": {
			waiter{9800 * ms, 3 * time.Second, 0, time.Second}, result.passes, []string{`[Mm]argin: (9[89]|10[0-3])ms`, "!next holder waits"},
		},
		"also if no request can be late enough": {
			waiter{9800 * ms, 100 * ms, 0, 2 * time.Second}, result.passes, []string{`[Mm]argin: (9[89]|10[0-3])ms`},
		},
		"a sleep stays": {
			waiter{leaseTTL, 3 * time.Second, 402 * ms, time.Second}, result.passes,
			[]string{`[Mm]argin: (29[89]|30[0-3])ms`, `positive only because the next holder waits 40[0-2]ms between its grant`},
		},
		"a sleep that the margin does not need": {
			waiter{9800 * ms, 3 * time.Second, 402 * ms, 0}, result.passes, []string{`[Mm]argin: (49[89]|50[0-3])ms`, "!next holder waits"},
		},
	} {
		t.Run(name, func(t *testing.T) { c.want(check(t, sim.Service(), 0, c.run), t, c.patterns...) })
	}
}

func TestSleepIsNoDeadline(t *testing.T) {
	thorough(t)
	const short, budget = 6 * time.Second, 9 * time.Second // short work ends before its deadline, but is not brief
	after := func(work func(p *sim.Process, asked, answered time.Time)) result {
		return check(t, sim.Service(), 0, func(p *sim.Process) {
			rdb, asked := clientWithTimeout(p, 500*time.Millisecond), p.Clock().Now()
			if rdb.SetNX(p.Context(), "lock", p.Name(), leaseTTL).Val() {
				answered := p.Clock().Now()
				p.Sleep(100 * time.Millisecond)
				work(p, asked, answered)
			}
		})
	}
	until := func(p *sim.Process, deadline time.Time) {
		if left := p.Clock().Until(deadline); left > 0 {
			stays(min(short, left))(p)
		}
	}
	after(func(p *sim.Process, _, _ time.Time) { stays(short)(p) }).isRejected(t, `\[no-deadline:work\]`)
	after(func(p *sim.Process, asked, _ time.Time) { until(p, asked.Add(budget)) }).passes(t, "!Warning")
	after(func(p *sim.Process, _, answered time.Time) { until(p, answered.Add(budget)) }).passes(t, "!Warning")
	after(func(p *sim.Process, asked, _ time.Time) { // it looks at its deadline only inside
		defer p.Critical("work")()
		p.Sleep(min(short, p.Clock().Until(asked.Add(budget))))
		p.Sleep(300 * time.Millisecond)
	}).passes(t, "!Warning")
}

// The holder checks that enough of its lease is left, and only then prepares its work. A pause before that check moves both.
func TestCheckBeforePreparation(t *testing.T) {
	thorough(t)
	const ms, prepares, works = time.Millisecond, 201 * time.Millisecond, 6 * time.Second
	sleeps := func(p *sim.Process, _ *redis.Client) { p.Sleep(prepares) }
	reads := func(p *sim.Process, rdb *redis.Client) {
		rdb.Get(p.Context(), "settings")
		p.Sleep(prepares)
	}
	for name, c := range map[string]struct {
		prepare func(*sim.Process, *redis.Client)
		trusts  time.Duration
		pattern string
	}{
		"a sleep":           {sleeps, 9800 * ms, `[Mm]argin: (29[89]|30[0-3])ms`},
		"a thin allowance":  {sleeps, 10400 * ms, `margin is -(29[89]|30[0-5])ms`},
		"a request as well": {reads, 9700 * ms, `[Mm]argin: (29[89]|30[0-3])ms`}, // its reply can be 100 ms late
	} {
		t.Run(name, func(t *testing.T) {
			check(t, sim.Service(), 0, func(p *sim.Process) {
				rdb, asked := clientWithTimeout(p, 100*ms), p.Clock().Now()
				isGranted := rdb.SetNX(p.Context(), "lock", p.Name(), leaseTTL).Val()
				if isGranted && p.Clock().Since(asked)+prepares+works < c.trusts {
					c.prepare(p, rdb)
					stays(works)(p)
				}
			}).hasNoFailedRun(t, c.pattern)
		})
	}
}

// The holder sleeps around its tick and its check of the deadline. Each sleep adds to the margin, and the wait for the tick
// does not. A pause after the check would delay the work of any holder, so it must not count against the margin.
func TestSleepsAroundTickAndCheck(t *testing.T) {
	thorough(t)
	for steps, margin := range map[string]string{
		"tick check sleep":       `(29[89]|30[0-3])ms`,
		"tick sleep check":       `(29[89]|30[0-3])ms`,
		"sleep tick check sleep": `(49[89]|50[0-3])ms`,

		// The search does not move a tick that follows the check. It finds 1.1 s, where the worst tick leaves 300 ms.
		"sleep check tick": `1\.10\ds`,
	} {
		for _, section := range []time.Duration{0, time.Second} {
			for _, fromReply := range []bool{false, true} {
				job := tickerJob{steps: steps, section: section, fromReply: fromReply}
				t.Run(fmt.Sprintf("%s, section=%v, fromReply=%v", steps, section, fromReply), func(t *testing.T) {
					s := newSearch(t, sim.Service(), job.run)
					finish(t, s, 0).hasNoFailedRun(t) // without a section the job only writes, which is no evidence
					says(t, summary(s), `Margin: `+margin+` or less`)
				})
			}
		}
	}
}

// A tickerJob takes some steps between its grant and its work. It trusts its lease for 9.8 s.
type tickerJob struct {
	steps     string        // "sleep", "tick" and one "check", with spaces between them
	section   time.Duration // how long the work lasts; 0: it is one write
	fromReply bool          // the job counts from the reply, and allows for its timeout
}

func (j tickerJob) run(p *sim.Process) {
	const timeout, sleep, period = 3 * time.Second, 201 * time.Millisecond, time.Second
	rdb, clock, started := clientWithTimeout(p, timeout+time.Second), p.Clock(), p.Clock().Now()
	isGranted := rdb.SetNX(p.Context(), "lock", p.Name(), leaseTTL).Val()
	if !isGranted || clock.Since(started) > timeout { // the timeout of go-redis drifts only on machines
		return
	}
	asked := started
	if j.fromReply {
		asked = clock.Now().Add(-timeout)
	}
	_, afterCheck, _ := strings.Cut(j.steps, "check")
	needs := j.section
	needs += sleep * time.Duration(strings.Count(afterCheck, "sleep"))
	needs += period * time.Duration(strings.Count(afterCheck, "tick"))
	for step := range strings.FieldsSeq(j.steps) {
		switch step {
		case "sleep":
			p.Sleep(sleep)
		case "tick":
			p.Sleep(period - clock.Since(started)%period)
		case "check":
			if clock.Since(asked)+needs >= 9800*time.Millisecond {
				return
			}
		}
	}
	if j.section > 0 {
		stays(j.section)(p)
		return
	}
	_ = p.Resource("report").Write(p.Context()) // the run may be over
}

// slowJob takes a lease again and again, and works only if its tick comes before the deadline.
func slowJob(period, trusts time.Duration) sim.Workload {
	const release = `if redis.call('get', KEYS[1]) == ARGV[1] then redis.call('del', KEYS[1]) end`
	return func(p *sim.Process) {
		rdb, clock := clientWithTimeout(p, 3*time.Second), p.Clock()
		tick := clock.Now().Add(period)
		for ok := true; ok; ok = p.Sleep(1300*time.Millisecond) == nil {
			deadline := clock.Now().Add(trusts)
			if !rdb.SetNX(p.Context(), "lock", p.Name(), leaseTTL).Val() {
				continue
			}
			err := p.Sleep(min(clock.Until(tick), clock.Until(deadline)))
			if left := clock.Until(deadline); err == nil && left > 0 {
				tick = tick.Add(clock.Since(tick).Truncate(period) + period)
				stays(min(left, 500*time.Millisecond))(p)
			}
			rdb.Eval(p.Context(), release, []string{"lock"}, p.Name())
		}
	}
}

func TestTickerSlowerThanLease(t *testing.T) {
	thorough(t)
	const ms, trusts, want = time.Millisecond, 9896 * time.Millisecond, 5 * time.Millisecond
	for _, period := range []time.Duration{15 * time.Second, 22 * time.Second} { // the second ticks between two leases
		t.Run(period.String(), func(t *testing.T) {
			s := newSearch(t, sim.Service(), slowJob(period, trusts))
			if failure := s.Measure(func() bool { return true }); failure != nil {
				t.Fatal("a run of the correct job has failed")
			}
			margin := s.Coverage.Margins()[0]
			if margin.Value == nil || (time.Duration(*margin.Value)-want).Abs() > 2*ms {
				t.Errorf("the margin is %v, want %v", margin.Value, want)
			}
		})
	}
}
