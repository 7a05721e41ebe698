package check_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// withoutDeadline takes a key, waits, and works, without ever looking at a clock.
func withoutDeadline(ttl, wait, work time.Duration) sim.Workload {
	return func(p *sim.Process) {
		if simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), ttl).Val() && p.Sleep(wait) == nil {
			stays(work)(p)
		}
	}
}

// underDo ignores the context that redlock.Do gives it.
func underDo(work time.Duration) sim.Workload {
	return func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(), "k", 30*time.Second, func(context.Context, redlock.Token) error {
			stays(work)(p)
			return nil
		})
	}
}

// isDoneOnce polls for the lock until some client has done the work.
func isDoneOnce(work time.Duration) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		isDone := sim.Shared(p, "done", func() *atomic.Bool { return new(atomic.Bool) })
		for !isDone.Load() && p.Sleep(time.Second) == nil {
			ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), leaseTTL-time.Second)
			if setsLock(p, rdb) && ctx.Err() == nil && !isDone.Load() {
				leave := p.Critical("work")
				if clock.Sleep(ctx, p.Clock(), work) == nil {
					isDone.Store(true)
				}
				leave()
			}
			cancel()
		}
	}
}

// worksOnTicker renews its lease every 3 s, and trusts it for 9 s. Every 10 s it begins 2 s of work if it is the leader, which
// may be just before those 9 s are over.
func worksOnTicker(p *sim.Process) {
	const campaign = `local v = redis.call("GET", KEYS[1])
if v and v ~= ARGV[1] then return 0 end
redis.call("SET", KEYS[1], ARGV[1], "PX", 10000) return 1`
	rdb, id := simredis.Client(p, "A"), fmt.Sprint(p.Name(), p.Rand("id", 1<<40))
	var until atomic.Pointer[time.Time]
	p.Go(func(p *sim.Process) {
		for ok := true; ok; ok = p.Sleep(3*time.Second) == nil {
			end := p.Clock().Now().Add(9 * time.Second)
			if n, _ := rdb.Eval(p.Context(), campaign, []string{"leader"}, id).Int(); n == 1 {
				until.Store(&end)
			}
		}
	})
	ticker := p.Clock().NewTicker(10 * time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-p.Context().Done():
			return
		case <-ticker.Chan():
		}
		if end := until.Load(); end != nil && p.Clock().Now().Before(*end) {
			stays(2 * time.Second)(p)
		}
	}
}

func TestBriefWorkNeedsNoDeadline(t *testing.T) {
	const ms, ttl = time.Millisecond, 30 * time.Second
	const brief = `Margin: none is required for "work", which stops within half of its lease`
	for name, c := range map[string]struct {
		work    sim.Workload
		options []sim.Option
		ends    func(result, *testing.T, ...string)
		want    string
	}{
		"a plain key":            {work: withoutDeadline(ttl, 0, 100*ms), ends: result.passes, want: brief},
		"after a sleep":          {work: withoutDeadline(ttl, 100*ms, time.Second), ends: result.passes, want: brief},
		"in redlock.Do":          {work: underDo(5 * ms), ends: result.passes, want: brief},
		"done only once":         {work: isDoneOnce(time.Second), ends: result.passes, want: "it is done only once"},
		"beyond half":            {work: withoutDeadline(ttl, 0, 16*time.Second), ends: result.isRejected, want: "no-deadline:work"},
		"beyond half, by a wait": {work: withoutDeadline(ttl, 15*time.Second, time.Second), ends: result.isRejected, want: "no-deadline:work"},
		"beyond half, and once":  {work: isDoneOnce(6 * time.Second), ends: result.isRejected, want: "no-margin:work"},
		"a slow reply is enough": {work: withoutDeadline(3*time.Second, 0, 100*ms), ends: result.fails, want: "two-holders"},
		"MinMargin": {
			work: withoutDeadline(ttl, 0, 100*ms), options: []sim.Option{simtest.MinMargin(0)},
			ends: result.isRejected, want: "not seen to stop at a deadline",
		},
		"ForCorrectness": {
			work: withoutDeadline(ttl, 0, 100*ms), options: []sim.Option{simtest.ForCorrectness()},
			ends: result.fails, want: "two-holders",
		},
	} {
		t.Run(name, func(t *testing.T) {
			thorough(t)
			c.ends(check(t, sim.Service(), 0, c.work, c.options...), t, c.want)
		})
	}
}

func TestWorkOnATickerIsNotBrief(t *testing.T) {
	thorough(t)
	s := newSearch(t, sim.Service(), worksOnTicker)
	searchtest.Aim(s)
	says(t, summary(s), "Margin: -1", "!none is required")
}

// queries makes n queries under a key, each with a timeout of 2 s. If stops is true, it ends them at the lease's deadline.
func queries(n int, ttl time.Duration, stops bool) sim.Workload {
	return func(p *sim.Process) {
		lease, cancel := clock.WithTimeout(p.Context(), p.Clock(), ttl*9/10)
		defer cancel()
		if !simredis.Client(p, "A").SetNX(lease, "lock", p.Name(), ttl).Val() || lease.Err() != nil {
			return
		}
		if !stops {
			lease = p.Context()
		}
		defer p.Critical("work")()
		for range n {
			ctx, cancel := clock.WithTimeout(lease, p.Clock(), 2*time.Second)
			_, err := sim.Call(ctx, p, "A", "Query", func(time.Time) (int, error) { return 1, nil })
			if cancel(); err != nil || clock.Sleep(lease, p.Clock(), 10*time.Millisecond) != nil {
				return
			}
		}
	}
}

func TestWorkOfManyRequestsMayBeSlow(t *testing.T) {
	thorough(t)
	check(t, sim.Service(), 0, queries(20, 30*time.Second, false)).fails(t, "two-holders", "each reply to c1's Query")
	check(t, sim.Service(), 0, queries(20, 30*time.Second, true), simtest.MinMargin(0)).passes(t, `Margin: 2\.7`)
}

// Of a lease of 60 s, a slow grant takes up to 5 s, and two slow queries take 30 s. Drift takes a little more.
func TestPauseOfBriefWorkCountsEachRequest(t *testing.T) {
	thorough(t)
	check(t, sim.Service(), 0, func(p *sim.Process) {
		if !simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), time.Minute).Val() {
			return
		}
		defer p.Critical("work")()
		for _, query := range []string{"Read", "Post"} {
			ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 15*time.Second)
			_, err := sim.Call(ctx, p, "A", query, func(time.Time) (int, error) { return 1, nil })
			if cancel(); err != nil {
				return
			}
		}
	}).passes(t, `A pause of 24\.5\d*s after a slow reply`)
}

// rebuildsReport reads a report, makes n queries with a timeout of 2 s each, and then writes the report. If stops is true, it
// gives up at the lease's deadline. If not, it only checks that the grant has arrived in time.
func rebuildsReport(n int, stops, isSection bool) sim.Workload {
	const ttl = 30 * time.Second
	return func(p *sim.Process) {
		lease, cancel := clock.WithTimeout(p.Context(), p.Clock(), ttl*9/10)
		defer cancel()
		if !simredis.Client(p, "A").SetNX(lease, "lock", p.Name(), ttl).Val() || lease.Err() != nil {
			return
		}
		if isSection {
			defer p.Critical("work")()
		} else if p.Resource("report").Read(lease) != nil {
			return
		}
		if !stops {
			lease = p.Context()
		}
		for range n {
			ctx, cancel := clock.WithTimeout(lease, p.Clock(), 2*time.Second)
			_, err := sim.Call(ctx, p, "A", "Query", func(time.Time) (int, error) { return 1, nil })
			cancel()
			if err != nil {
				return
			}
		}
		if !isSection {
			_ = p.Resource("report").Write(lease)
		}
	}
}

func TestWriteAfterManyRequestsMayBeLate(t *testing.T) {
	thorough(t)
	onlySlow := sim.Service().Without("pause") // a pause would lose the update too
	for _, n := range []int{20, 100} {
		check(t, onlySlow, 0, rebuildsReport(n, false, false)).fails(t, "lost-update", "Cause: .*Query .* late")
	}
	check(t, sim.Service(), 0, rebuildsReport(20, true, false)).passes(t)
}

// Twenty slow queries outlast the lease by 10 s, so it wouldn't help to stop one timeout earlier.
func TestSlowWorkIsAdvisedToSetADeadline(t *testing.T) {
	thorough(t)
	check(t, sim.Service(), 0, rebuildsReport(20, false, true)).fails(t, "two-holders", "end the work at a deadline", "!earlier in each lease")
}

// retriesItsGrant asks for its key again after each timeout of 1 s. The key is granted again to its owner, with the same expiry.
func retriesItsGrant(p *sim.Process) {
	type grant struct {
		owner string
		until time.Time
	}
	row := sim.Shared(p, "grant", func() *grant { return new(grant) })
	for range 8 {
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), time.Second)
		isMine, err := sim.Call(ctx, p, "A", "Acquire", func(now time.Time) (bool, error) {
			if now.After(row.until) {
				*row = grant{p.Name(), now.Add(30 * time.Second)}
			}
			return row.owner == p.Name(), nil
		})
		cancel()
		if isMine {
			stays(100 * time.Millisecond)(p)
		}
		if err == nil {
			return
		}
	}
}

func TestPassHasNoFigureOfAMeasurementThatGaveUp(t *testing.T) {
	thorough(t)
	sp := sim.Service().TTL(30 * time.Second)
	check(t, sp, 0, retriesItsGrant).passes(t, "none is required", "The search gave up", "!A pause of")
}
