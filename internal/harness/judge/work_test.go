package judge_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/harness/judge"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// controlled is check with the control, which returns the summary or the reason why the test shows nothing.
func controlled(t *testing.T, sp sim.Space, w sim.Workload, options ...sim.Option) result {
	t.Helper()
	s := newSearch(t, sp, w, options...)
	if r := finish(t, s, 0); r.failed {
		return r
	}
	if err := errors.Join(s.Control(), s.Coverage.Err("test")); err != nil {
		return result{failed: true, text: err.Error()}
	}
	return result{text: s.Coverage.Summary("test")}
}

func durable() sim.Space { return sim.Service().Durable().Clients(2, 2) }

// once takes a key, unless it is taken, and works for a second. It never deletes the key. A limit of 0 is none.
func once(p *sim.Process, name string, ttl, limit time.Duration) {
	ctx, cancel := p.Context(), func() {}
	if limit > 0 {
		ctx, cancel = clock.WithTimeout(ctx, p.Clock(), limit)
	}
	defer cancel()
	if simredis.Client(p, "A").SetNX(ctx, name, p.Name(), ttl).Val() && ctx.Err() == nil {
		defer p.Critical(name)()
		_ = clock.Sleep(ctx, p.Clock(), time.Second)
	}
}

func TestEachPieceOfWorkHasARow(t *testing.T) {
	thorough(t)
	const ttl = 5 * time.Second
	t.Run("complete", func(t *testing.T) {
		controlled(t, durable(), func(p *sim.Process) { once(p, "job", ttl, 4*time.Second) }).
			passes(t, `Work: "job": reached in \d+ runs; noticed by the control; margin 9\d\dms`, "!Warning")
	})
	noDeadline := func(p *sim.Process) { once(p, "job", ttl, 0) }
	t.Run("no deadline", func(t *testing.T) {
		controlled(t, durable(), noDeadline).passes(t, `control; no deadline`, `\[no-deadline:job\]`, `!Margin: \d`)
	})
	t.Run("allowed for one piece", func(t *testing.T) {
		both := func(p *sim.Process) {
			once(p, "mail", ttl, 0)
			noDeadline(p)
		}
		controlled(t, durable(), both, simtest.AllowWarnings("no-deadline:job")).
			passes(t, `Accepted: The work "job"`, `Warning: The work "mail"`, `!Warning: The work "job"`)
	})
	t.Run("a lock that cannot expire", func(t *testing.T) {
		controlled(t, durable(), func(p *sim.Process) { once(p, "job", 0, 0) }).passes(t, "does not expire, and needs no margin", "!Warning")
	})
	t.Run("a long lease", func(t *testing.T) {
		controlled(t, durable().TTL(time.Second), func(p *sim.Process) { once(p, "job", 20*time.Minute, 0) }).passes(t, `\[no-margin:job\]`)
	})
	t.Run("one lock does not vouch for other work", func(t *testing.T) {
		controlled(t, durable(), func(p *sim.Process) {
			once(p, "job", ttl, 4*time.Second)
			p.Critical("mail")()
		}).passes(t, `\[unnoticed-work:mail\]`, `!unnoticed-work:job`)
	})
	t.Run("an accepted failure excuses no other work", func(t *testing.T) {
		controlled(t, durable(), func(p *sim.Process) {
			once(p, "job", ttl, ttl+time.Second)
			if p.Client() == "c2" {
				p.Eventually("the sky is green", func() error { return errors.New("no") })
			}
		}, simtest.Accept("the sky is green")).passes(t, `\[unaccepted-margin:job\]`)
	})
}

func TestWorkThatNoRunReaches(t *testing.T) {
	check(t, durable().Calm(), 0, func(p *sim.Process) {
		for rdb := simredis.Client(p, "A"); p.Sleep(20*time.Second) == nil; {
			rdb.HSet(p.Context(), "alive", p.Name(), int64(p.TrueTime()))
		}
	}).passes(t, `\[nothing-checked\]`)
}

func TestForeignDelete(t *testing.T) {
	unlocks := func(unlock func(rdb *redis.Client, owner string)) sim.Workload {
		return func(p *sim.Process) {
			rdb, owner := simredis.Client(p, "A"), p.Name()+p.TrueTime().String()
			if rdb.SetNX(p.Context(), "lock", owner, 5*time.Second).Val() {
				defer unlock(rdb, owner)
				stays(time.Second)(p)
			}
		}
	}
	sp := durable()
	deletes := unlocks(func(rdb *redis.Client, _ string) { rdb.Del(context.Background(), "lock") })
	r := checkGated(t, sp, 0, deletes)
	r.fails(t, `foreign-delete here: c\d has deleted the key "lock" \(work_test.go:\d+\)`)
	r.failsFromItsFile(t, deletes)
	checkGated(t, sp, 0, unlocks(func(rdb *redis.Client, owner string) {
		rdb.Eval(context.Background(), `if redis.call("GET", KEYS[1]) == ARGV[1] then redis.call("DEL", KEYS[1]) end`, []string{"lock"}, owner)
	})).passes(t, "!foreign-delete")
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
	controlled(t, durable(), consumes).passes(t, "noticed by the control", "!Warning")
}

func TestTTLOfTheSpaceWinsOverAKey(t *testing.T) {
	s := newSearch(t, durable().TTL(5*time.Second), func(p *sim.Process) { once(p, "job", 24*time.Hour, 0) })
	var longest clock.Duration
	s.BeforeRun = func(sc sim.Scenario) { longest = max(longest, sc.Until) }
	for seed := range uint64(judge.EnoughRuns) {
		s.Seed(seed)
	}
	if longest > 3*minute {
		t.Errorf("a run lasts %v", longest)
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
	}).fails(t, "its heartbeat expired", `could not reach|paused for \dm`)
}
