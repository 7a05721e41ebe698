package check_test

import (
	"context"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// asksOnce sets the key "lock" with a TTL in seconds, and works until its validity is over.
func asksOnce(seconds int64, validity time.Duration) sim.Workload {
	return func(p *sim.Process) {
		options := simredis.Options(p, "A")
		options.ReadTimeout = 100 * time.Millisecond
		rdb := redis.NewClient(options)
		defer rdb.Close()
		ctx, cancel := clock.WithTimeout(p.Context(), p.WallClock(), validity)
		defer cancel()
		if rdb.Do(context.WithoutCancel(ctx), "SET", "lock", p.Name(), "NX", "EX", seconds).Err() == nil && ctx.Err() == nil {
			defer p.Critical("job")()
			<-ctx.Done()
		}
	}
}

// keepsForADay does two jobs, each under a lease of 10 s. It gives that key a TTL of a day after the work, to say that
// the job is done, or by mistake in the middle of the work.
func keepsForADay(isDuringWork bool) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for _, key := range []string{"lock", "lock-of-next-job"} {
			if !rdb.SetNX(p.Context(), key, p.Name(), 10*time.Second).Val() {
				continue
			}
			leave := p.Critical(key)
			if isDuringWork {
				rdb.Expire(p.Context(), key, 24*time.Hour)
			}
			p.Sleep(time.Second)
			leave()
			rdb.Expire(p.Context(), key, 24*time.Hour)
		}
	}
}

func TestLeaseOfADay(t *testing.T) {
	thorough(t)
	const day = 24 * time.Hour
	for _, sp := range []sim.Space{sim.Service(), sim.Service().TTL(day)} {
		check(t, sp, 20, asksOnce(24*3600, day-time.Hour), simtest.LockKeys("lock")).passes(t)
		check(t, sp, 20, asksOnce(24*3600, day-time.Second), simtest.LockKeys("lock")).fails(t, "two-holders")
	}
}

func TestTTLOfCenturiesIsNamed(t *testing.T) {
	t.Parallel()
	nanoseconds := asksOnce((10 * time.Second).Nanoseconds(), 9*time.Second)
	check(t, sim.Service(), 0, nanoseconds, simtest.LockKeys("lock")).fails(t, "its TTL is a century or more", "Try: check the unit")
}

func TestTTLInTheWrongUnitFails(t *testing.T) {
	t.Parallel()
	stated, named := sim.Service().Calm().TTL(10*time.Second), simtest.LockKeys("lock*")
	unmarked := func(p *sim.Process) { simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), time.Hour) }
	for name, c := range map[string]struct {
		space   sim.Space
		work    sim.Workload
		options []sim.Option
		isFound bool
	}{
		"100 times":      {stated, asksOnce(1000, 9*time.Second), []sim.Option{named}, true},
		"99 times":       {stated, asksOnce(990, 9*time.Second), []sim.Option{named}, false},
		"no stated TTL":  {sim.Service().Calm(), asksOnce(10_000, 9*time.Second), []sim.Option{named}, false},
		"no named key":   {stated, asksOnce(10_000, 9*time.Second), nil, false},
		"no marked work": {stated, unmarked, []sim.Option{named}, false},
		"in a renewal":   {stated, keepsForADay(true), []sim.Option{named}, true},
		"after the work": {stated, keepsForADay(false), []sim.Option{named}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSearch(t, c.space, c.work, c.options...)
			s.Seed(0)
			says(t, s.Coverage.Warnings().String(), prose.If(!c.isFound, "!")+`check the unit .*\[long-ttl:lock`)
		})
	}
}
