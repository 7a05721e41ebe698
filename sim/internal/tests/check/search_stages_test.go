package check_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// stageBugs has a bug for each optional stage of the aimed search, which the search misses without that stage.
var stageBugs = map[string]struct {
	space   sim.Space
	code    func(isBuggy bool) sim.Workload
	options []sim.Option
	ends    func(result, *testing.T, ...string)
	want    string
}{
	"outages":        {durable().Clients(1, 1), countsFailedHeartbeats, nil, result.fails, "Cause: .*could not reach A"},
	"disruptions":    {durable(), handsBatchToDrainingPeer, nil, result.fails, "accepted orders are stored.*Cause: .* shut down"},
	"silences":       {durable(), pollsWithoutTimeout, nil, result.fails, "stuck-call.*went silent"},
	"clock steps":    {sim.Service(), timesRequestByWallClock, nil, result.fails, "latency is not negative.*Cause: .*clock"},
	"follow-ups":     {durable(), releasesAtShutdown, nil, result.fails, "two-holders.*Cause: .* shut down"},
	"quick restarts": {threePeers().Clients(2, 2), forgetsReadLease, nil, result.fails, "the cache is fresh.*Cause: .*c1 crashed"},
	"refuter": {
		sim.Service(), compactsAfterDeadline, []sim.Option{simtest.MinMargin(500 * time.Millisecond)}, result.isRejected, "MinMargin",
	},
}

func TestEachStageFindsItsBug(t *testing.T) {
	for stage, c := range stageBugs {
		t.Run(stage, func(t *testing.T) {
			thorough(t)
			c.ends(check(t, c.space, 0, c.code(true), c.options...), t, c.want)
			check(t, c.space, 0, c.code(false), c.options...).passes(t)
		})
	}
}

// countsFailedHeartbeats keeps a key alive, and registers again if its last heartbeat is too old. The bug takes a failed
// heartbeat for a good one, so the worker never notices that an outage has outlasted the key.
func countsFailedHeartbeats(isBuggy bool) sim.Workload {
	const ttl = 2 * time.Minute
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		p.Eventually("the worker is registered", func() error { return rdb.Get(context.Background(), "worker").Err() })
		var last time.Time
		for ok := true; ok; ok = p.Sleep(10*time.Second) == nil {
			now := p.Clock().Now()
			if last.IsZero() || now.Sub(last) > ttl/2 {
				if rdb.Set(p.Context(), "worker", "up", ttl).Err() == nil {
					last = now
				}
			} else if rdb.Expire(p.Context(), "worker", ttl).Val() || isBuggy {
				last = now
			}
		}
	}
}

// handsBatchToDrainingPeer collects orders for 100 ms before it stores them. At a shutdown it hands its batch to a peer, or
// else stores it first. The bug also hands it to a peer that is shutting down, as all are in a deploy.
func handsBatchToDrainingPeer(isBuggy bool) sim.Workload {
	const linger = 100 * time.Millisecond
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		draining := sim.Shared(p, "draining", func() *atomic.Int64 { return new(atomic.Int64) })
		var waiting atomic.Int64
		simtest.Repeat(p, map[string]func(){"order": func() {
			if rdb.Incr(p.Context(), "last-order").Err() == nil {
				waiting.Add(1)
				p.Clock().AfterFunc(linger, func() { waiting.Add(-1) })
			}
		}})
		<-p.Context().Done()
		if int64(p.TrueTime()) >= rules.RecoveryFrom(p.Scenario()) { // the run is over
			return
		}
		draining.Add(1)
		defer draining.Add(-1)
		p.Clock().Sleep(time.Millisecond) // the handover
		isPeerDraining := draining.Load() > 1
		if isPeerDraining && !isBuggy {
			p.Clock().Sleep(2 * linger)
		}
		p.Assert("accepted orders are stored", !isPeerDraining || waiting.Load() == 0, "%d are lost", waiting.Load())
	}
}

// forgetsReadLease lets c1 change a value whenever c2 has no lease to cache it. The bug forgets that lease in a crash, which
// does harm only if c1 is back before the lease ends.
func forgetsReadLease(isBuggy bool) sim.Workload {
	type lease struct{ ID, Version int64 }
	return func(p *sim.Process) {
		box, clk := sim.OpenMailbox[lease](p, "cache"), p.Clock()
		version := sim.Shared(p, "version", func() *atomic.Int64 { return new(atomic.Int64) })
		var cached lease
		var asked, until time.Time
		if p.Client() == "c1" && !isBuggy {
			until = clk.Now().Add(leaseTTL)
		}
		ticker := clk.NewTicker(leaseTTL / 8)
		defer ticker.Stop()
		for {
			select {
			case <-p.Context().Done():
				return
			case e := <-box.Chan():
				if p.Client() == "c1" {
					until = clk.Now().Add(leaseTTL)
					box.Send(e.From, lease{e.Message.ID, version.Load()})
				} else if e.Message.ID == cached.ID {
					cached, until = e.Message, asked.Add(leaseTTL*9/10)
				}
			case <-ticker.Chan():
				switch isLeased := clk.Now().Before(until); {
				case p.Client() == "c1" && !isLeased:
					version.Add(1)
				case p.Client() == "c2" && isLeased:
					p.Assert("the cache is fresh", cached.Version == version.Load(), "")
				case p.Client() == "c2":
					cached.ID, asked = p.Rand("id", 1<<40), clk.Now()
					box.Send("c1", lease{ID: cached.ID})
				}
			}
		}
	}
}

// pollsWithoutTimeout reads a setting every five seconds. The bug has no read timeout, so a dead connection stops it for good.
func pollsWithoutTimeout(isBuggy bool) sim.Workload {
	return func(p *sim.Process) {
		options := simredis.Options(p, "A")
		if isBuggy {
			options.ReadTimeout = -1
		}
		rdb := redis.NewClient(options)
		p.Cleanup(func() { rdb.Close() })
		for p.Sleep(5*time.Second) == nil {
			isOn, err := rdb.Exists(p.Context(), "maintenance").Result()
			p.Assert("maintenance is off", err != nil || isOn == 0, "")
		}
	}
}

// timesRequestByWallClock measures the latency of a server as it starts. The bug subtracts two wall times.
func timesRequestByWallClock(isBuggy bool) sim.Workload {
	return func(p *sim.Process) {
		now := p.Clock().Now
		if isBuggy {
			now = func() time.Time { return p.WallClock().Now().UTC() }
		}
		p.Sleep(time.Second)
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 100*time.Millisecond)
		defer cancel()
		began := now()
		sim.Call(ctx, p, "A", "Probe", func(time.Time) (bool, error) { return true, nil })
		took := now().Sub(began)
		p.Assert("the latency is not negative", took >= 0, "it is %v", took)
	}
}

// releasesAtShutdown exports a batch under a lease once a minute. The bug releases the lease as soon as a shutdown
// begins, while the batch is still being written.
func releasesAtShutdown(isBuggy bool) sim.Workload {
	const release = `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for round := 0; p.Context().Err() == nil; round++ {
			token := fmt.Sprint(p.Name(), "-", round, "-", p.Rand("token", 1<<40))
			lease, cancel := clock.WithTimeout(context.Background(), p.Clock(), leaseTTL*9/10)
			if rdb.SetNX(p.Context(), "lock", token, leaseTTL).Val() && lease.Err() == nil {
				unlock := func() { rdb.Eval(lease, release, []string{"lock"}, token) }
				stop := func() bool { return true }
				if isBuggy {
					stop = context.AfterFunc(p.Context(), unlock)
				}
				leave := p.Critical("export")
				clock.Sleep(lease, p.Clock(), 300*time.Millisecond)
				leave()
				if stop() {
					unlock()
				}
			}
			cancel()
			p.Sleep(time.Minute)
		}
	}
}

// compactsAfterDeadline works for as long as it trusts its lease. In one lease of ten it also compacts its output for 700 ms, and
// the bug leaves no time for that. That causes no overlap, but takes most of the margin.
func compactsAfterDeadline(isBuggy bool) sim.Workload {
	const compaction = 700 * time.Millisecond
	return func(p *sim.Process) {
		deadline := p.Clock().Now().Add(leaseTTL * 9 / 10)
		if isBuggy && p.Rand("compacts", 10) == 0 {
			deadline = deadline.Add(compaction)
		}
		if setsLock(p, simredis.Client(p, "A")) && p.Clock().Until(deadline) > 0 {
			defer p.Critical("export")()
			p.Sleep(p.Clock().Until(deadline))
		}
	}
}
