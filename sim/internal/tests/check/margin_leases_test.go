package check_test

import (
	"sync"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/search"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// A lease is a lock of 10 s that is written by hand. The clocks of sim.Service take about 100 ms of it, and Redis adds up to
// one by its rounding.
type lease struct {
	allowance time.Duration // for drift
	renewals  int
	writes    bool          // the work is a read and a write, and no section
	counts    bool          // it sends a metric when its work has ended
	name      string        // of the key and the section
	timeout   time.Duration // of a read; 0: the default of go-redis, which is 3 s or 5 s

	moreForGrant time.Duration // a further allowance, which the renewals lack

	// These are mistakes.
	fromReply, renewalFromReply, onWallClock, releasesByName bool
}

const leaseTTL = 10 * time.Second

func (l lease) work(p *sim.Process) {
	const renew = `if redis.call("GET", KEYS[1]) ~= ARGV[1] then return 0 end return redis.call("PEXPIRE", KEYS[1], 10000)`
	options := simredis.Options(p, "A")
	options.ReadTimeout = l.timeout
	ctx, rdb, key := p.Context(), redis.NewClient(options), "lock"+l.name
	p.Cleanup(func() { rdb.Close() })
	var deadline time.Time
	now := p.Clock().Now
	if l.onWallClock {
		now = func() time.Time { return time.Now().Round(0) }
	}
	ask := func(fromReply bool, granted func() bool) bool {
		began := now()
		if !granted() {
			return false
		}
		if fromReply {
			began = now()
		}
		deadline = began.Add(leaseTTL - l.allowance)
		return true
	}
	left := func() time.Duration { return deadline.Sub(now()) }
	if !ask(l.fromReply, func() bool { return rdb.SetNX(ctx, key, p.Name(), leaseTTL).Val() }) || left() <= 0 {
		return
	}
	deadline = deadline.Add(-l.moreForGrant)
	if l.releasesByName { // so a late release may hit the next lease of the same client
		defer rdb.Eval(ctx, `if redis.call("GET", KEYS[1]) == ARGV[1] then redis.call("DEL", KEYS[1]) end`, []string{key}, p.Name())
	}
	if l.counts {
		defer rdb.Incr(ctx, "terms")
	}
	if l.writes {
		if p.Resource("data").Read(ctx); p.Sleep(time.Second) == nil && left() > 0 {
			p.Resource("data").Write(ctx)
		}
		return
	}
	leave := sync.OnceFunc(p.Critical("work" + l.name))
	defer leave()
	for range l.renewals {
		alarm := p.Clock().AfterFunc(left(), leave) // a request may hang
		p.Sleep(3 * time.Second)
		renewed := ask(l.renewalFromReply, func() bool { return rdb.Eval(ctx, renew, []string{key}, p.Name()).Val() == int64(1) })
		if left() > 0 && !renewed {
			p.Sleep(left())
		}
		if !alarm.Stop() || !renewed {
			return
		}
	}
	for left() > 0 && p.Sleep(min(left(), time.Second)) == nil {
	}
}

func TestMarginIsTheArithmetic(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	const clocks = ` or less if the holder's clock runs 0.502 % slow and the others 0.502 % fast`
	for name, l := range map[string]lease{
		"section":  {allowance: 300 * time.Millisecond},
		"write":    {allowance: 300 * time.Millisecond, writes: true},
		"renewals": {allowance: 300 * time.Millisecond, renewals: 2},
	} {
		t.Run(name, func(t *testing.T) {
			check(t, sim.Service(), 0, l.work).passes(t, `Margin: (199|20[0-3])ms`+clocks, "!Warning")
		})
	}
}

func TestMissingMarginIsACollision(t *testing.T) {
	thorough(t)
	const advice = `stop the work at least 8[3-6]ms earlier`
	for invariant, l := range map[string]lease{
		"two-holders": {allowance: 20 * time.Millisecond},
		"lost-update": {allowance: 20 * time.Millisecond, writes: true},
	} {
		t.Run(invariant, func(t *testing.T) {
			r := check(t, sim.Service(), 0, l.work)
			r.fails(t, "^"+invariant, advice, "Cause: .*the clock of .* runs", `Prevent: Drift\([78]\d0\*clock.PPM\)`)
			if !l.writes { // the overlap is all of the margin that is missing
				r.fails(t, `entered the critical section "work" at 9.95[01]s`)
			}
			if o := newJudge(t, l.work).Try(r.small, judge.How{}); !o.Failed() {
				t.Error("the scenario does not fail by itself")
			}
		})
	}
}

func TestLeaseCountedFromTheReply(t *testing.T) {
	thorough(t)
	const advice = "after the start of the last request"
	// With a longer timeout, a late reply to the call alone makes two holders, before any margin is measured.
	work := lease{allowance: time.Second, timeout: 3 * time.Second, fromReply: true}.work
	check(t, sim.Service(), 0, work).fails(t, advice, "reply to c1's SET")
	check(t, sim.Service(), 0, lease{allowance: time.Second, renewals: 2, renewalFromReply: true}.work).fails(t, "reply to c1's EVAL")
}

func TestDeadlineOnTheWallClock(t *testing.T) {
	onMachines(t)
	work := lease{allowance: time.Second, onWallClock: true, writes: true}.work
	check(t, sim.Service(), 0, work).fails(t, "the clock of c1 went back", "tolerate wall clocks", "!Skew")
	check(t, sim.Service().Skew(200*time.Millisecond), 0, work).passes(t, "wall clocks up to 200ms apart")
}

func TestMinMargin(t *testing.T) {
	thorough(t)
	work := lease{allowance: 300 * time.Millisecond, writes: true}.work
	check(t, sim.Service(), 20, work, simtest.MinMargin(150*time.Millisecond)).passes(t)
	check(t, sim.Service(), 20, work, simtest.MinMargin(time.Second)).isRejected(t, `asks for 1s: stop the work at least 820ms earlier`)
	check(t, sim.Service(), 20, count, simtest.MinMargin(0)).isRejected(t, "not measured: the code marks no work")

	twoLeases := func(p *sim.Process) {
		p.Go(lease{allowance: time.Second}.work)
		p.Sleep(time.Second)
		lease{name: "-" + p.Client(), allowance: time.Second}.work(p) // no rival wants this one
	}
	check(t, sim.Service(), 20, twoLeases, simtest.MinMargin(0)).isRejected(t, `not measured for "work-c1"`)
}

// A section that ends well before its deadline overlaps only after a pause, which excuses that.
func TestExcusedMarginIsAWarning(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	check(t, sim.Service(), 0, func(p *sim.Process) {
		onceFor(p, "work", leaseTTL, leaseTTL, 6*time.Second)
	}).isRejected(t, `Warning: The drift margin is -(9\d|10\d)ms`,
		`The work is at \S+_test.go:\d+\. To fix it, stop the work at least \d+ms earlier`, "!MinMargin\\(0\\)")
}

// The holder keeps its deadline, although its renewal has shortened the key. The margin of the grant would be too large.
func TestRenewalThatShortensTheLease(t *testing.T) {
	thorough(t)
	check(t, sim.Service(), 0, func(p *sim.Process) {
		rdb, deadline := simredis.Client(p, "A"), p.Clock().Now().Add(8*time.Second)
		if rdb.SetNX(p.Context(), "lock", p.Name(), leaseTTL).Val() && p.Clock().Until(deadline) > 0 {
			p.Go(func(p *sim.Process) {
				p.Sleep(time.Second)
				rdb.ExpireLT(p.Context(), "lock", 8*time.Second)
			})
			defer p.Critical("work")()
			p.Sleep(p.Clock().Until(deadline))
		}
	}).isRejected(t, `could not be measured after the EXPIRE .* the work ends before the deadline`, `\[no-margin:work\]`)
}

func TestEachLeaseIsMeasured(t *testing.T) {
	thorough(t)
	check(t, sim.Service(), 0, func(p *sim.Process) {
		p.Go(lease{name: "-a", allowance: time.Second}.work)
		p.Sleep(time.Second)
		lease{name: "-b", allowance: 300 * time.Millisecond}.work(p)
	}).passes(t, `Margin: (199|20[0-3])ms or less for "work-b"`)
}

// Clocks that use up the buffer of the lease would be unfair to the other key, and so excuse the collision.
func TestUnrelatedKeyExcusesNothing(t *testing.T) {
	thorough(t)
	check(t, sim.Service().Buffer(100*time.Millisecond), 0, func(p *sim.Process) {
		p.Go(func(p *sim.Process) { simredis.Client(p, "A").SetNX(p.Context(), "seen:"+p.Name(), 1, time.Hour) })
		lease{}.work(p)
	}).fails(t, "^two-holders", "stop the work at least")
}

// Another request may come between the loss and the release.
func TestLateRequestAfterALostLease(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	r := check(t, sim.Service(), 0, func(p *sim.Process) {
		for p.Sleep(time.Second) == nil {
			lease{allowance: time.Second, renewals: 1000, timeout: 5 * time.Second, counts: true, releasesByName: true}.work(p)
		}
	})
	r.fails(t, "^two-holders", "c1's EVAL at .* arrived .* late", "c1 could not reach A")
}

func TestTooManyRequestsAfterALostLease(t *testing.T) {
	thorough(t)
	check(t, sim.Service(), 0, func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		lease{allowance: time.Second}.work(p)
		for _, command := range []string{"get", "ttl", "pttl", "type", "exists", "strlen", "llen", "scard", "hlen"} {
			rdb.Do(p.Context(), command, "k")
		}
	}).passes(t, `1 of \d+ aimed faults, the least promising, .* at c1`)
}

func TestErrorReplyOutlastsRetries(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	check(t, sim.Service(), 0, func(p *sim.Process) {
		if redis.HasErrorPrefix(simredis.Client(p, "A").Get(p.Context(), "k").Err(), "LOADING") {
			p.Fatalf("taken for a missing key")
		}
	}).fails(t, "Cause: c\\d's GET at .* got an error")
}

// A scheduler that follows the wall clock stalls after a step back. Its check notices when the next job starts, which a
// step of an hour puts beyond the end of the run.
func TestLargeSkewFindsAStall(t *testing.T) {
	onMachines(t)
	const period = 10 * time.Second
	check(t, sim.Service().Skew(time.Hour).Without("pause"), 0, func(p *sim.Process) {
		next := time.Now().Round(0)
		for last := p.TrueTime(); ; last = p.TrueTime() {
			for next = next.Add(period); time.Now().Before(next); {
				select {
				case <-time.After(time.Until(next)):
				case <-p.Context().Done():
					return
				}
			}
			if gap := p.TrueTime() - last; gap > 2*period {
				p.Fatalf("no job for %v", gap)
			}
		}
	}).fails(t, "no job for", `went back by (\d\ds|1m) at`)
}

// takes gets a lock of some length, and returns the time until which it trusts that, or the zero time.
func takes(p *sim.Process, rdb *redis.Client, ttl, trusts time.Duration) time.Time {
	deadline := p.Clock().Now().Add(trusts)
	if !rdb.SetNX(p.Context(), "lock", p.Name(), ttl).Val() {
		return time.Time{}
	}
	return deadline
}

// briefly works for a millisecond, if time is left.
func briefly(p *sim.Process, deadline time.Time) {
	if p.Clock().Until(deadline) > time.Millisecond {
		defer p.Critical("work")()
		p.Sleep(time.Millisecond)
	}
}

// In each, the first holder that the search tries seems to stop in time.
func TestMarginIsNotTooLarge(t *testing.T) {
	thorough(t)
	const trusts = 9700 * time.Millisecond
	for name, c := range map[string]struct {
		want   func(result, *testing.T, ...string)
		margin string
		work   sim.Workload
	}{
		// This margin follows the timeout of go-redis.
		"a heartbeat that renews nothing": {result.fails, `-\d\.\d+s`, func(p *sim.Process) {
			rdb := simredis.Client(p, "A")
			deadline := takes(p, rdb, leaseTTL, trusts)
			briefly(p, deadline)
			p.Sleep(time.Second)
			if began := p.Clock().Now(); began.Before(deadline) && rdb.Exists(p.Context(), "lock").Val() == 1 {
				deadline = began.Add(trusts)
			}
			p.Sleep(time.Second)
			briefly(p, deadline)
		}},
		"an expiry that is rounded down to seconds": {result.isRejected, `-79\dms`, func(p *sim.Process) {
			const take = `return redis.call("SET", KEYS[1], 1, "NX", "EXAT", redis.call("TIME")[1] + 10)`
			deadline := p.Clock().Now().Add(trusts)
			if simredis.Client(p, "A").Eval(p.Context(), take, []string{"lock"}).Err() == nil {
				briefly(p, deadline)
			}
		}},
		"a TTL that is drawn": {result.isRejected, `-79\dms`, func(p *sim.Process) {
			ttl := 9*time.Second + time.Duration(p.Rand("jitter", int64(3*time.Second)))
			briefly(p, takes(p, simredis.Client(p, "A"), ttl, trusts))
		}},
		"a second client that trusts for longer": {result.isRejected, `-80\dms`, func(p *sim.Process) {
			longer := map[string]time.Duration{"c2": time.Second}[p.Client()]
			briefly(p, takes(p, simredis.Client(p, "A"), leaseTTL, trusts+longer))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c.want(check(t, sim.Service(), 20, c.work, simtest.MinMargin(0)), t, "the drift margin is "+c.margin+" or less")
		})
	}
}

func TestManyRequestsDuringTheWork(t *testing.T) {
	thorough(t)
	s := search.New(newJudge(t, func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		if deadline := takes(p, rdb, leaseTTL, 9*time.Second); p.Clock().Until(deadline) > 0 {
			p.Go(func(p *sim.Process) {
				for n := 0; n <= searchplan.MaxRenewals && p.Sleep(100*time.Millisecond) == nil; n++ {
					rdb.Get(p.Context(), letters(n))
				}
			})
			defer p.Critical("work")()
			p.Sleep(p.Clock().Until(deadline))
		}
	}), space.Space(sim.Service()), search.Config{})

	if o := s.Measure(func() bool { return true }); o != nil || len(s.Coverage.Plan.Unmeasured()) > 0 {
		t.Errorf("the failure %v, and unmeasured %v", o, s.Coverage.Plan.Unmeasured())
	}
}

// Only ForCorrectness blames a pause that comes after the last check.
func TestPauseInASectionOnlyMeasures(t *testing.T) {
	t.Parallel()
	aimedOnly(t, sim.Service(), func(p *sim.Process) {
		if deadline := takes(p, simredis.Client(p, "A"), leaseTTL, 9*time.Second); p.Clock().Until(deadline) > 0 {
			defer p.Critical("work")()
			if p.Clock().Until(deadline) < 0 && p.Context().Err() == nil {
				panic("too late")
			}
			p.Sleep(p.Clock().Until(deadline))
		}
	}).hasNoFailedRun(t)
}

// Two goroutines run the same code. The write of one does not belong to the section of the other.
func TestWriteBesideASection(t *testing.T) {
	thorough(t)
	s := search.New(newJudge(t, func(p *sim.Process) {
		var both sync.WaitGroup
		for _, l := range []lease{{name: "-a", allowance: time.Second}, {name: "-b", allowance: time.Second / 2, writes: true}} {
			both.Go(func() { l.work(p) })
		}
		both.Wait()
	}, simtest.Accept("stale-write")), space.Space(sim.Service()), search.Config{})

	if o := s.Measure(func() bool { return true }); o != nil {
		t.Fatal(report.Of(o, "here", nil))
	}
	if m := s.Coverage.Plan.Least(searchplan.Measured); m == nil || m.Work != "data" || m.Rounded()/(10*time.Millisecond) != 40 {
		t.Errorf("the least margin is %+v, and that of the write is 402ms", m)
	}
}
