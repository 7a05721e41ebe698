package check_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"

	"github.com/redis/go-redis/v9"
)

// c1 is cut off from the servers in its section, so that its lock ends and c2 gets it.
func TestAdviceNamesTheCallOfGoRedisThatOutlastsDo(t *testing.T) {
	t.Parallel()
	sc := scenario.Plain(2, 1)
	sc.Clients[1].Start = second / 10
	sc.Network.Request.Delay = network.Delay{Min: second / 100}
	sc.Network.Reply = sc.Network.Request
	sc.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: []string{"A"}, At: second / 2, For: 20 * second}}
	inDo := func(work func(context.Context, *sim.Process, *redis.Client)) sim.Workload {
		return func(p *sim.Process) {
			rdb := simredis.Client(p, "A")
			redlock.Do(p.Context(), p.Lock(), "k", 2*time.Second, func(ctx context.Context, _ redlock.Token) error {
				defer p.Critical("work")()
				work(ctx, p, rdb)
				return nil
			})
		}
	}
	const advice = `Try: give each call of go-redis a timeout from token.Remaining\(\), and set ContextTimeoutEnabled: c1 `
	explained(t, sc, inDo(func(ctx context.Context, p *sim.Process, rdb *redis.Client) {
		rdb.Ping(ctx)
		p.Sleep(time.Second)
		rdb.Incr(ctx, "n")
	})).fails(t, advice)
	explained(t, sc, inDo(func(ctx context.Context, p *sim.Process, rdb *redis.Client) {
		p.Sleep(475*time.Millisecond - p.TrueTime()) // it connects, and the cut takes the reply to its HELLO
		rdb.Incr(ctx, "n")
		p.Sleep(time.Millisecond)
	})).fails(t, advice)
	explained(t, sc, inDo(func(ctx context.Context, p *sim.Process, rdb *redis.Client) {
		rdb.Incr(ctx, "n")
		p.Sleep(5 * time.Second)
	})).fails(t, "two-holders", "!go-redis")
}

// c1 is cut off while it waits for a fake, so that its lock ends and c2 gets it.
func TestAdviceNamesTheCallOfAFakeThatOutlastsDo(t *testing.T) {
	t.Parallel()
	sc := scenario.Plain(2, 1)
	sc.Clients[1].Start = second / 10
	sc.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: []string{"A"}, At: second / 2, For: 20 * second}}
	migrates := func(isDetached bool, thenSleeps time.Duration) sim.Workload {
		return func(p *sim.Process) {
			redlock.Do(p.Context(), p.Lock(), "k", 2*time.Second, func(ctx context.Context, _ redlock.Token) error {
				defer p.Critical("work")()
				if isDetached {
					ctx = p.Context()
				}
				p.Sleep(time.Second)
				sim.Call(ctx, p, "A", "Migrate", func(time.Time) (int, error) { return 1, nil })
				return p.Sleep(thenSleeps)
			})
		}
	}
	explained(t, sc, migrates(true, 0)).fails(t, "Try: give Migrate a context that ends with the lock.*: c1 was still waiting", "!go-redis")
	explained(t, sc, migrates(false, 5*time.Second)).fails(t, "two-holders", "!still waiting", "!go-redis")
}

// The pause keeps redlock.Do from its first renewal, so the history has none.
func TestAdviceDoesNotSendAPausedHolderToDo(t *testing.T) {
	t.Parallel()
	sc := scenario.Plain(2, 1)
	sc.Clients[1].Start = 11 * second
	sc.Faults = []scenario.Fault{{Kind: fault.Pause, On: "c1", At: second / 10, For: 20 * second}}
	explained(t, sc, func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(), "k", 10*time.Second, func(context.Context, redlock.Token) error {
			p.Sleep(200 * time.Millisecond)
			return p.Resource("db").Write(p.Context())
		})
	}).fails(t, "stale-write", "Try: stop when the lock ends: in redlock.Do", "!never renewed")
}

func TestAdviceIsToSendTheTokenThatTheLockHas(t *testing.T) {
	t.Parallel()
	sc := scenario.Plain(2, 1)
	sc.Clients[1].Start = 11 * second
	sc.Faults = []scenario.Fault{{Kind: fault.Pause, On: "c1", At: second / 10, For: 20 * second, Strict: true}}
	explained(t, sc, func(p *sim.Process) {
		lock := p.Lock(redlock.WithFencing())
		redlock.Do(p.Context(), lock, "k", 10*time.Second, func(context.Context, redlock.Token) error {
			p.Sleep(200 * time.Millisecond)
			return p.Resource("db").Write(p.Context())
		})
	}).fails(t, "stale-write", "Try: fence the writes.* send it with each read and write")
}

// A holder that has crashed, or only sleeps, does no work, so fencing would not help.
func TestFencingIsNotAdvisedAfterACrash(t *testing.T) {
	t.Parallel()
	sc := scenario.Plain(2, 1)
	sc.Clients[1].Start = second / 10
	worksEach := func(period time.Duration) sim.Workload {
		return func(p *sim.Process) {
			left := sim.Shared(p, "half done", func() *bool { return new(bool) })
			if _, err := p.Lock().Acquire(p.Context(), "k", 2*time.Second); err == nil {
				p.Sleep(100 * time.Millisecond)
				p.Assert("no order is half done", !*left, "one is")
				for *left = true; p.Sleep(period) == nil; {
					*left = true
				}
			}
		}
	}
	explained(t, sc, worksEach(50*time.Millisecond)).fails(t, "Try: fence the writes, because c2 got the lock")
	explained(t, sc, worksEach(time.Minute)).fails(t, "half done", "!fence")

	// Until a run is shrunk, its takeover may have nothing to do with its failure.
	j := newJudge(t, worksEach(50*time.Millisecond))
	noTime, cancel := context.WithCancel(t.Context())
	cancel()
	_, why := advise.New(j).ShrinkWithin(noTime, space.Space{}, j.Try(sc, judge.How{Inspect: true}))
	says(t, strings.Join(why.Advice, "; "), "no time to finish shrinking", "!fence")

	sc.Faults = []scenario.Fault{{Kind: fault.Crash, On: "c1", At: second}}
	explained(t, sc, worksEach(50*time.Millisecond)).fails(t, "half done", "!fence")
}

func TestSetterFollowsAFixToTheCode(t *testing.T) {
	t.Parallel()
	explained(t, service(scenario.Fault{Kind: fault.Flush, On: "A", At: second}), first(func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		rdb.Set(p.Context(), "k", 1, 0)
		p.Sleep(3 * time.Second)
		p.Assert("the key is kept", rdb.Exists(p.Context(), "k").Val() == 1, "it is gone")
	})).fails(t, `Try: make the code tolerate a server that has lost its keys.* Prevent: Durable\(\) on the space`)
}

func TestNegativeMarginWithoutDriftNamesMinValidity(t *testing.T) {
	thorough(t)
	const ttl, work = 3 * time.Second, 1800 * time.Millisecond
	uninterrupted := func(options ...redlock.Option) sim.Workload {
		return func(p *sim.Process) {
			if _, err := p.Lock(options...).Acquire(p.Context(), "k", ttl); err == nil {
				defer p.Critical("work")()
				p.Sleep(work)
			}
		}
	}
	space := sim.Service().TTL(ttl).Drift(100 * clock.PPM)
	r := check(t, space, 0, uninterrupted())
	says(t, r.text, "stop when the lock ends.* redlock.WithMinValidity", "!WithClockDriftFactor")
	check(t, space, 0, uninterrupted(redlock.WithMinValidity(work))).passes(t)
}
