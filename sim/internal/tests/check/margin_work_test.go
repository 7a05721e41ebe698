package check_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

func durable() sim.Space { return sim.Service().Durable().Clients(2, 2) }

// timelyClient waits 3 s for a reply, so a second of work after that still fits into a TTL of 5 s. The default of go-redis
// depends on its version.
func timelyClient(p *sim.Process) *redis.Client {
	options := simredis.Options(p, "A")
	options.ReadTimeout = 3 * time.Second
	rdb := redis.NewClient(options)
	p.Cleanup(func() { rdb.Close() })
	return rdb
}

// once takes a key, unless it is taken, and works for a second. It never deletes the key. A limit of 0 is none.
func once(p *sim.Process, name string, ttl, limit time.Duration) {
	onceFor(p, name, ttl, limit, time.Second)
}

// onceAtLength is once for work that is not brief, because it takes 12 s under a key of 20 s.
func onceAtLength(p *sim.Process, name string, limit time.Duration) {
	onceFor(p, name, 20*time.Second, limit, 12*time.Second)
}

func onceFor(p *sim.Process, name string, ttl, limit, work time.Duration) {
	ctx, cancel := p.Context(), func() {}
	if limit > 0 {
		ctx, cancel = clock.WithTimeout(ctx, p.Clock(), limit)
	}
	defer cancel()
	if timelyClient(p).SetNX(ctx, name, p.Name(), ttl).Val() && ctx.Err() == nil {
		defer p.Critical(name)()
		_ = clock.Sleep(ctx, p.Clock(), work)
	}
}

func TestEachPieceOfWorkHasARow(t *testing.T) {
	thorough(t)
	const ttl = 5 * time.Second
	t.Run("complete", func(t *testing.T) {
		check(t, durable(), 0, func(p *sim.Process) { once(p, "job", ttl, 4*time.Second) }).
			passes(t, `Work: "job": reached in \d+ runs; noticed by the control; margin 9\d\dms or less`, "!Warning")
	})
	noDeadline := func(p *sim.Process) { onceAtLength(p, "job", 0) }
	t.Run("no deadline", func(t *testing.T) {
		check(t, durable(), 0, noDeadline).isRejected(t, `\[no-deadline:job\]`)
		check(t, durable(), 0, noDeadline, simtest.AllowWarnings("no-deadline")).passes(t, `control; no deadline`, `Accepted: The work "job"`, `!Margin: \d`)
	})
	t.Run("allowed for one piece", func(t *testing.T) {
		both := func(p *sim.Process) {
			onceAtLength(p, "mail", 0)
			noDeadline(p)
		}
		check(t, durable(), 0, both, simtest.AllowWarnings("no-deadline:job")).
			isRejected(t, `Warning: The work "mail"`, `!Warning: The work "job"`)
	})
	t.Run("a lock that cannot expire", func(t *testing.T) {
		check(t, durable(), 0, func(p *sim.Process) { once(p, "job", 0, 0) }).passes(t, "does not expire, and needs no margin", "!Warning")
	})
	t.Run("a long lease", func(t *testing.T) {
		check(t, durable().TTL(time.Second), 0, func(p *sim.Process) { once(p, "job", 20*time.Minute, 0) }).isRejected(t, `\[no-margin:job\]`)
	})
	t.Run("one lock does not vouch for other work", func(t *testing.T) {
		check(t, durable(), 0, func(p *sim.Process) {
			once(p, "job", ttl, 4*time.Second)
			p.Critical("mail")()
		}).isRejected(t, `\[unnoticed-work:mail\]`, `!unnoticed-work:job`)
	})
	t.Run("an accepted failure excuses no other work", func(t *testing.T) {
		check(t, durable(), 0, func(p *sim.Process) {
			onceAtLength(p, "job", 21*time.Second)
			if p.Client() == "c2" {
				p.Eventually("the sky is green", func() error { return errors.New("no") })
			}
		}, simtest.Accept("the sky is green")).isRejected(t, `\[negative-margin:job\]`)
	})
}

func TestRepeatedWriteIsNoLock(t *testing.T) {
	check(t, durable().Calm(), 0, func(p *sim.Process) {
		for rdb := simredis.Client(p, "A"); p.Sleep(20*time.Second) == nil; {
			rdb.HSet(p.Context(), "alive", p.Name(), int64(p.TrueTime()))
		}
	}).passes(t)
}

func TestForeignDelete(t *testing.T) {
	machines.Thorough(t)
	unlocks := func(unlock func(rdb *redis.Client, owner string)) sim.Workload {
		return func(p *sim.Process) {
			rdb, owner := timelyClient(p), p.Name()+p.TrueTime().String()
			if rdb.SetNX(p.Context(), "lock", owner, 5*time.Second).Val() {
				defer unlock(rdb, owner)
				stays(time.Second)(p)
			}
		}
	}
	sp := durable()
	deletes := unlocks(func(rdb *redis.Client, _ string) { rdb.Del(context.Background(), "lock") })
	r := check(t, sp, 0, deletes)
	r.fails(t, `foreign-delete here: c\d has deleted the key "lock" \(margin_work_test.go:\d+\)`)
	r.failsFromItsFile(t, deletes)
	check(t, sp, 0, unlocks(func(rdb *redis.Client, owner string) {
		rdb.Eval(context.Background(), `if redis.call("GET", KEYS[1]) == ARGV[1] then redis.call("DEL", KEYS[1]) end`, []string{"lock"}, owner)
	})).passes(t, "!foreign-delete")

	invalidatesACache := func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for round := 0; p.Sleep(time.Second) == nil; round++ {
			if round%2 == 0 {
				rdb.SetNX(p.Context(), "cache", p.Name(), 1500*time.Millisecond)
			}
			leave := p.Critical("update by " + p.Name())
			p.Sleep(time.Millisecond)
			leave()
			p.Sleep(2 * time.Second)
			rdb.Del(p.Context(), "cache")
		}
	}
	check(t, sp, 0, invalidatesACache, simtest.Control(false)).passes(t, "!foreign-delete")
}

// Only c1 fills the queue, so with a server for each client no other gets any work.
func TestControlTakesTheLeaseAndLeavesTheWork(t *testing.T) {
	thorough(t)
	consumes := func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		if p.Client() == "c1" {
			rdb.SetNX(p.Context(), "queue", "mail", 0)
		}
		if job := rdb.Get(p.Context(), "queue").Val(); job != "" {
			once(p, job, 5*time.Second, 4*time.Second)
		}
	}
	check(t, durable(), 0, consumes).passes(t, "noticed by the control", "!Warning")
}

func TestTTLOfTheSpaceWinsOverAKey(t *testing.T) {
	j := newJudge(t, func(p *sim.Process) { once(p, "job", 24*time.Hour, 0) })
	var longest clock.Duration
	j = watched(j, func(sc sim.Scenario) { longest = max(longest, sc.Until) })
	s := search.New(j, space.Space(durable().TTL(5*time.Second)), search.Config{})
	for seed := range uint64(coverage.EnoughRuns) {
		s.Seed(seed)
	}
	if longest > 3*minute {
		t.Errorf("a run lasts %v", longest)
	}
}

func TestLongKeyStretchesRunsOnlyIfItIsTheLease(t *testing.T) {
	longest := func(w sim.Workload) (until clock.Duration, _ string) {
		j := watched(newJudge(t, w), func(sc sim.Scenario) { until = max(until, sc.Until) })
		s := search.New(j, space.Space(durable()), search.Config{})
		for seed := range uint64(5) {
			s.Seed(seed)
		}
		return until, summary(s)
	}
	marks := func(p *sim.Process) {
		if simredis.Client(p, "A").SetNX(p.Context(), "done", p.Name(), 24*time.Hour).Val() {
			stays(time.Second)(p)
		}
	}
	if _, summary := longest(marks); !strings.Contains(summary, `The key "done" lives for 24h`) {
		t.Errorf("the summary does not name the key:\n%s", summary)
	}
	until, _ := longest(func(p *sim.Process) {
		const lock = `return redis.call("MSETNX", KEYS[1], "x") == 1 and redis.call("PEXPIRE", KEYS[1], 30000)`
		if simredis.Client(p, "A").Eval(p.Context(), lock, []string{"lock"}).Err() == nil {
			marks(p)
		}
		p.Sleep(time.Minute)
		marks(p)
	})
	if until > 30*minute {
		t.Errorf("beside a lock of 30 s, a run lasts %v", until)
	}
}

// Without a fault, the program is done before its first heartbeat.
func TestOutageOutlastsAHeartbeatThatOnlyAFaultShows(t *testing.T) {
	thorough(t)
	check(t, durable(), 0, func(p *sim.Process) {
		rdb, alive := withoutRetries(p), p.TrueTime()
		ctx, stop := context.WithCancel(p.Context())
		defer stop()
		p.Go(func(p *sim.Process) {
			for ; ctx.Err() == nil; _ = p.Sleep(500 * time.Millisecond) {
				if rdb.Set(ctx, "alive:"+p.Name(), 1, 2*time.Minute).Err() == nil && p.TrueTime()-alive > 2*time.Minute {
					p.Fatalf("it has gone on after its heartbeat expired")
				}
			}
		})
		for rdb.Incr(ctx, "started").Err() != nil && p.Sleep(time.Second) == nil {
		}
		_ = p.Sleep(600 * time.Millisecond)
	}).fails(t, "its heartbeat expired", "could not reach")
}

// Each lease lasts 10 s on a clock that is 0.5 % fast, and its holder's clock is as slow.
func TestMarginOfEachKindOfHolder(t *testing.T) {
	onMachines(t)
	t.Parallel()
	worksUntil := func(p *sim.Process, deadline time.Time) {
		if time.Now().Before(deadline) {
			defer p.Critical("job")()
			p.Sleep(time.Until(deadline))
		}
	}
	for name, c := range map[string]struct {
		work sim.Workload
		want string
	}{
		"checks its context once, and works for 200 ms": {want: `margin 70\dms`, work: func(p *sim.Process) {
			ctx, cancel := context.WithTimeout(p.Context(), 9*time.Second)
			defer cancel()
			if simredis.Client(p, "A").SetNX(ctx, "job", p.Name(), 10*time.Second).Val() && ctx.Err() == nil {
				defer p.Critical("job")()
				time.Sleep(200 * time.Millisecond)
			}
		}},
		"draws up to 2 s more for its TTL": {want: `Margin: 9[0-4]\dms or less with a TTL of 10\.0\d*s`, work: func(p *sim.Process) {
			deadline, ttl := time.Now().Add(9*time.Second), 10*time.Second+rand.N(2*time.Second)
			if simredis.Client(p, "A").SetNX(p.Context(), "job", p.Name(), ttl).Val() {
				worksUntil(p, deadline)
			}
		}},
		"counts from before a blocking read of its own queue": {want: `margin 90\dms`, work: func(p *sim.Process) {
			ctx, rdb := p.Context(), simredis.Client(p, "A")
			rdb.XGroupCreateMkStream(ctx, "jobs", "all", "0")
			time.AfterFunc(3*time.Second, func() { rdb.XAdd(ctx, &redis.XAddArgs{Stream: "jobs", ID: "1-1", Values: []string{"a", "b"}}) })
			claim := redis.XAutoClaimArgs{Stream: "jobs", Group: "all", Consumer: p.Name(), MinIdle: 10 * time.Second, Start: "0"}
			read := redis.XReadGroupArgs{Group: "all", Consumer: p.Name(), Streams: []string{"jobs", ">"}, Block: 2 * time.Second}
			for range 12 {
				deadline := time.Now().Add(9 * time.Second)
				claimed, _, _ := rdb.XAutoClaim(ctx, &claim).Result() // after an error, there are none
				if len(claimed) == 0 {
					deadline = time.Now().Add(9 * time.Second)
				}
				if len(claimed) > 0 || rdb.XReadGroup(ctx, &read).Err() == nil {
					worksUntil(p, deadline)
					return
				}
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			check(t, durable().TTL(10*time.Second), 0, c.work).passes(t, c.want)
		})
	}
}

func TestRetriesAreNoHeartbeat(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	check(t, sim.Service(), 200, func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		rdb.Set(p.Context(), "name", p.Name(), 0)
		rdb.Incr(p.Context(), "visits")
	}).passes(t, "!nothing-checked")
}

// holding takes a key, and calls work with the time that is left, if any is.
func holding(p *sim.Process, name string, allowance time.Duration, work func(left func() time.Duration)) {
	stop := p.Clock().Now().Add(leaseTTL - allowance)
	left := func() time.Duration { return p.Clock().Until(stop) }
	if simredis.Client(p, "A").SetNX(p.Context(), name, p.Name(), leaseTTL).Val() && left() > 0 {
		work(left)
	}
}

func TestPanicInAMeasurement(t *testing.T) {
	thorough(t)
	check(t, sim.Service(), 0, func(p *sim.Process) {
		holding(p, "lock", time.Second, func(left func() time.Duration) {
			p.Logf("%d rows in each slot", 5000/(left()/(10*time.Millisecond)))
			stays(min(left(), time.Second/5))(p)
		})
	}).fails(t, "divide by zero")
	check(t, sim.Service(), 0, func(p *sim.Process) {
		holding(p, "lock", time.Second, func(left func() time.Duration) {
			defer p.Critical("work")()
			if left() < 0 && p.Context().Err() == nil {
				panic("after the last check")
			}
			p.Sleep(left())
		})
	}).passes(t, "Excused: failed runs by the rule measuring-pause")
}

func TestFailureThatShowsANewTTLStays(t *testing.T) {
	machines.Thorough(t)
	check(t, sim.Service().Calm(), 0, func(p *sim.Process) {
		simredis.Client(p, "A").SetNX(p.Context(), "lock", 1, time.Second)
		if p.Scenario().Lock.TTL != second {
			panic("in the first run")
		}
	}).fails(t, "in the first run")
}

func TestWorkIsToldApartByItsLines(t *testing.T) {
	thorough(t)
	hold := func(p *sim.Process, name string, allowance time.Duration) {
		holding(p, name, allowance, func(left func() time.Duration) {
			defer p.Critical(name)()
			p.Sleep(left())
		})
	}
	demand := simtest.MinMargin(100 * time.Millisecond)
	check(t, sim.Service(), 20, func(p *sim.Process) {
		hold(p, "job-1", time.Second)
		hold(p, "job-2", 110*time.Millisecond)
	}, demand).isRejected(t, `the drift margin is 1\dms or less for "job-2"`)
	check(t, sim.Service(), 20, func(p *sim.Process) {
		hold(p, "job-1", time.Second)
		p.Critical("job-2")()
	}, demand).isRejected(t, `not checked for "job-2".*\[unmeasured-work\]`)
}

// The code gives up after some time without an answer, which only an outage for the longer TTL reaches.
func TestOutageOutlastsEachTTL(t *testing.T) {
	thorough(t)
	work := func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		rdb.SetNX(p.Context(), "short", 1, time.Second)
		rdb.SetNX(p.Context(), "long", 1, time.Minute)
		began := p.TrueTime()
		for rdb.Incr(p.Context(), "n").Err() != nil && p.Sleep(time.Second) == nil {
		}
		if p.TrueTime()-began > 90*time.Second { // one call may take most of that, by the retries of go-redis
			p.Fatalf("gave up")
		}
	}
	sp := sim.Service().Without("pause").Without("loading")
	aims := func(sp sim.Space, options ...sim.Option) bool {
		return searchtest.Aim(search.New(newJudge(t, work, options...), space.Space(sp), search.Config{})) != nil
	}
	if !aims(sp) || aims(sp.TTL(time.Second)) || aims(sp, simtest.LockKeys("short")) {
		t.Error("the outage is missing, or TTL and LockKeys do not narrow it")
	}
}

func TestShortKeyDoesNotHideALongLease(t *testing.T) {
	thorough(t)
	allowing := func(allowance time.Duration) sim.Workload {
		return func(p *sim.Process) {
			rdb, stop := simredis.Client(p, "A"), p.Clock().Now().Add(time.Hour-allowance)
			rdb.SetNX(p.Context(), "rate:"+p.Name(), 1, time.Second)
			if rdb.SetNX(p.Context(), "lock", p.Name(), time.Hour).Val() && p.Clock().Until(stop) > 0 {
				defer p.Critical("export")()
				p.Sleep(p.Clock().Until(stop))
			}
		}
	}
	check(t, sim.Service().Durable(), 0, allowing(time.Second)).fails(t, "^two-holders", `drift margin is -35\.`)
	check(t, sim.Service().Durable(), 0, allowing(time.Minute)).passes(t, `Margin: 24\.`)
}
