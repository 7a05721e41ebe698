package check_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// The tests of this file give the simulator no hint about their lock, as a first test does not.

// A taker tries to get the key "lock".
type taker func(ctx context.Context, rdb *redis.Client, owner string) bool

// worksOnce asks until it gets the key, and then works until its validity is over.
func worksOnce(take taker, validity time.Duration) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for won := false; !won && p.Sleep(4*time.Second) == nil; {
			ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), validity)
			won = take(ctx, rdb, p.Name())
			if won && ctx.Err() == nil {
				leave := p.Critical("job")
				<-ctx.Done()
				leave()
			}
			cancel()
		}
	}
}

func TestTTLOfAScriptIsLearned(t *testing.T) {
	t.Parallel()
	const ifFree = `if redis.call("exists", KEYS[1]) == 1 then return 0 end `
	for name, script := range map[string]string{
		"MSETNX":       `if redis.call("msetnx", KEYS[1], ARGV[1]) == 0 then return 0 end redis.call("pexpire", KEYS[1], 60000)`,
		"SET":          ifFree + `redis.call("set", KEYS[1], ARGV[1], "px", 60000)`,
		"a hash":       ifFree + `redis.call("hset", KEYS[1], ARGV[1], 1) redis.call("pexpire", KEYS[1], 60000)`,
		"a sorted set": ifFree + `redis.call("zadd", KEYS[1], 1, ARGV[1]) redis.call("pexpire", KEYS[1], 60000)`,
	} {
		t.Run(name, func(t *testing.T) {
			take := func(ctx context.Context, rdb *redis.Client, owner string) bool {
				won, _ := rdb.Eval(ctx, script+" return 1", []string{"lock"}, owner).Bool()
				return won
			}
			if ttl := newSearch(t, sim.Service(), worksOnce(take, 58*time.Second)).FaultFree().Scenario.Lock.TTL; ttl != minute {
				t.Errorf("the scenarios are for a TTL of %v", ttl)
			}
			unmarked := func(p *sim.Process) { take(p.Context(), simredis.Client(p, "A"), p.Name()) }
			if ttl := newSearch(t, sim.Service(), unmarked).FaultFree().Scenario.Lock.TTL; ttl != 10*second {
				t.Errorf("without marked work, the scenarios are for a TTL of %v", ttl)
			}
		})
	}
}

func TestScriptLeaseBesideACache(t *testing.T) {
	t.Parallel()
	const script = `if redis.call("exists", KEYS[1]) == 1 then return 0 end redis.call("set", KEYS[1], ARGV[1], "px", 5000) return 1`
	take := func(ctx context.Context, rdb *redis.Client, owner string) bool {
		rdb.HSet(ctx, "cache", owner, 1)
		rdb.Expire(ctx, "cache", 2*time.Minute)
		won, _ := rdb.Eval(ctx, script, []string{"lock"}, owner).Bool()
		return won
	}
	if ttl := newSearch(t, sim.Service(), worksOnce(take, 4*time.Second)).FaultFree().Scenario.Lock.TTL; ttl != 5*second {
		t.Errorf("the first scenario is for a TTL of %v", ttl)
	}
}

func TestKeyThatMissesItsTTLFails(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	inTwoSteps := func(ctx context.Context, rdb *redis.Client, owner string) bool {
		return rdb.SetNX(ctx, "lock", owner, 0).Val() && rdb.Expire(ctx, "lock", 10*time.Second).Val()
	}
	broken := worksOnce(inTwoSteps, 9*time.Second)
	r := firstRuns(t, 30, durable(), broken)
	r.fails(t, `the work "job" has stopped permanently: c\d set the key "lock"`, "SET with NX and PX")
	if !newJudge(t, broken).Rule(r.small, judge.AsItIs, judge.How{}).Final.Failed() {
		t.Error("the saved failure passes")
	}

	forGood := func(ctx context.Context, rdb *redis.Client, owner string) bool {
		return rdb.SetNX(ctx, "lock", owner, 0).Val()
	}
	firstRuns(t, 30, durable(), worksOnce(forGood, 9*time.Second)).hasNoFailedRun(t)

	repairs := func(ctx context.Context, rdb *redis.Client, owner string) bool {
		if inTwoSteps(ctx, rdb, owner) {
			return true
		}
		rdb.ExpireNX(ctx, "lock", 10*time.Second)
		return false
	}
	firstRuns(t, 30, durable(), worksOnce(repairs, 9*time.Second)).hasNoFailedRun(t)
}

func TestNoDeadlineCountsUnderLastingFaults(t *testing.T) {
	thorough(t)
	noDeadline := func(p *sim.Process) { onceAtLength(p, "job", 0) }
	for _, class := range []string{"partition", "death"} {
		s := newSearch(t, sim.Service().With(class), noDeadline)
		searchtest.Aim(s)
		says(t, s.Coverage.Warnings().String(), "no-deadline")
	}
}

func TestWorkOfOnlyTheFirstRunFails(t *testing.T) {
	t.Parallel()
	unless := func(isDone func(*sim.Process) *atomic.Bool) string {
		s := newSearch(t, inMemory().Calm(), func(p *sim.Process) {
			if !isDone(p).Swap(true) {
				p.Critical("migration")()
			}
		})
		s.Seed(0)
		s.Repeat()
		return s.Coverage.Warnings().String()
	}
	var outlivesRuns atomic.Bool
	says(t, unless(func(*sim.Process) *atomic.Bool { return &outlivesRuns }), `Only the first run did the work "migration"`)
	says(t, unless(func(p *sim.Process) *atomic.Bool {
		return sim.Shared(p, "done", func() *atomic.Bool { return new(atomic.Bool) })
	}), "!Only the first run")
}

// The leader leaves its section for good when it has been paused, and goes on renewing its key.
func TestLeaderThatNeverLeadsAgain(t *testing.T) {
	t.Parallel()
	leader := func(section string) sim.Workload {
		return func(p *sim.Process) {
			rdb := simredis.Client(p, "A")
			rdb.SetNX(p.Context(), "lock", p.Name(), 10*time.Second)
			leave := p.Critical(section)
			for last := p.TrueTime(); p.Sleep(time.Second) == nil && p.TrueTime()-last < 2*time.Second; last = p.TrueTime() {
				rdb.Expire(p.Context(), "lock", 10*time.Second)
			}
			leave()
			for p.Sleep(time.Second) == nil {
				rdb.Expire(p.Context(), "lock", 10*time.Second)
			}
		}
	}
	for _, section := range []string{"job", "lock"} {
		for _, options := range [][]sim.Option{nil, {simtest.LockKeys("lock")}} {
			sc := service(scenario.Fault{Kind: fault.Pause, On: "c1", At: 5 * second, For: 3 * second})
			sc.Service.FailsOn, sc.Service.Demands = "stops-working", section
			if o := newJudge(t, first(leader(section)), options...).Try(sc, judge.How{}); o.Finding == nil {
				t.Errorf("with the section %q and %d options, the failure is %v", section, len(options), o.Kind)
			}
		}
	}
}

func TestWorkThatIgnoresItsContextGetsAdvice(t *testing.T) {
	thorough(t)
	ignores := func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(), "k", 30*time.Second, func(context.Context, redlock.Token) error {
			defer p.Critical("job")()
			return p.Sleep(20 * time.Second)
		})
	}
	check(t, sim.Service(), 20, ignores).isRejected(t, "To fix it, stop when the lock ends: in redlock.Do, give the context")
}
