package simlock_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// This file has the locks that simlock could easily blame for nothing, or praise for too much.

type acquireFunc = func(context.Context) (simlock.Lease, error)

func unusualAdapters() map[string]simlock.Lock {
	knownContext := small(renewalEndsWithCtx)
	knownContext.Known = map[simlock.Property]string{simlock.Renewal: "it ends with the context"}
	unpromised := small(stopsAtOneError)
	unpromised.SurvivesFailedRenewal = false
	unrenewed := withLeases(func(*simlock.Lease) {})
	unrenewed.SurvivesFailedRenewal = true
	return map[string]simlock.Lock{
		"known-context":      knownContext,
		"context-by-do":      byDo(small(renewalEndsWithCtx)),
		"stands-again":       standsAgain(),
		"own-limit":          withOwnLimit(),
		"own-limit-by-do":    byDo(withOwnLimit()),
		"gives-up-by-do":     byDo(small(givesUp)),
		"hides-limit-by-do":  hidingErrors(byDo(withOwnLimit())),
		"pool-for-leases":    withGoroutines(false, 50, simlock.Never),
		"pool-for-losses":    withGoroutines(true, 16, simlock.Never),
		"slow-goroutines":    withGoroutines(false, 1000, 40*time.Minute),
		"parks-after-loss":   withGoroutines(true, 1000, simlock.Never),
		"unpromised":         unpromised,
		"unrenewed":          unrenewed,
		"host-stops":         stoppingAtOneError(onHost()),
		"fixed-ttl":          withTTL(func(time.Duration) time.Duration { return 10 * time.Second }),
		"rounds-up":          withTTL(func(ttl time.Duration) time.Duration { return ttl.Truncate(time.Second) + time.Second }),
		"sleeps-through":     polling(10*time.Second, 5*time.Second),
		"polls-fast":         polling(500*time.Millisecond, 4*time.Millisecond),
		"listens-briefly":    allowing("KEYSPACE NOTIFICATIONS", limited(6*time.Second, listening(time.Second))),
		"configures":         configuring(),
		"configures-allowed": allowing("CONFIG", configuring()),
		"counts-from-call":   countingFromCall(),
		"lost-after-wait":    lostAfterWait(),
		"grants-always":      grantingAlways(),
		"listens":            listening(simlock.Never),
		"listens-allowed":    allowing("KEYSPACE NOTIFICATIONS", listening(simlock.Never)),
		"listens-and-polls":  allowing("KEYSPACE NOTIFICATIONS", listening(time.Second)),
	}
}

// around returns a lock whose Acquire is made of that of another, once for each machine.
func around(lock simlock.Lock, wrap func(*sim.Process, acquireFunc) acquireFunc) simlock.Lock {
	open := lock.Open
	lock.Open = func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
		client, err := open(p, ttl)
		client.Acquire = wrap(p, client.Acquire)
		return client, err
	}
	return lock
}

// aroundDo is around for Client.Do.
func aroundDo(lock simlock.Lock, do func(simlock.Client, context.Context, func(context.Context)) error) simlock.Lock {
	open := lock.Open
	lock.Open = func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
		inner, err := open(p, ttl)
		return simlock.Client{Close: inner.Close, Do: func(ctx context.Context, work func(context.Context)) error {
			return do(inner, ctx, work)
		}}, err
	}
	return lock
}

// lead is one term.
func lead(inner simlock.Client, ctx context.Context, work func(context.Context)) error {
	lease, err := inner.Acquire(ctx)
	if err != nil {
		return err
	}
	if ctx.Err() != nil { // as database/sql does, it forgets a result that comes after the end of its context
		return ctx.Err()
	}
	held, end := context.WithCancel(ctx)
	go func() {
		<-lease.Lost
		end()
	}()
	work(held)
	return lease.Release(context.WithoutCancel(ctx))
}

func byDo(lock simlock.Lock) simlock.Lock { return aroundDo(lock, lead) }

func standsAgain() simlock.Lock {
	return aroundDo(small(none), func(inner simlock.Client, ctx context.Context, work func(context.Context)) error {
		for terms := 0; ctx.Err() == nil; terms++ {
			if terms > 2 {
				return errors.New("the election is driven into a busy loop")
			}
			lead(inner, ctx, work)
		}
		return nil
	})
}

func hidingErrors(lock simlock.Lock) simlock.Lock {
	return aroundDo(lock, func(inner simlock.Client, ctx context.Context, work func(context.Context)) error {
		inner.Do(ctx, work)
		return nil
	})
}

// withOwnLimit waits for 10 s if its caller sets no deadline.
func withOwnLimit() simlock.Lock {
	return around(small(none), func(_ *sim.Process, acquire acquireFunc) acquireFunc {
		return func(ctx context.Context) (simlock.Lease, error) {
			if _, hasDeadline := ctx.Deadline(); hasDeadline {
				return acquire(ctx)
			}
			ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
			defer cancel()
			return acquire(ctx)
		}
	})
}

// limited never waits for longer than a limit.
func limited(limit time.Duration, lock simlock.Lock) simlock.Lock {
	lock.Waits = false
	return around(lock, func(_ *sim.Process, acquire acquireFunc) acquireFunc {
		return func(ctx context.Context) (simlock.Lease, error) {
			ctx, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			return acquire(ctx)
		}
	})
}

// polling looks for the key at a fixed rate, and for the end of its context only then.
func polling(ttl, poll time.Duration) simlock.Lock {
	lock := around(small(none), func(p *sim.Process, acquire acquireFunc) acquireFunc {
		redis := simredis.Client(p, "A")
		return func(ctx context.Context) (simlock.Lease, error) {
			for redis.Exists(context.WithoutCancel(ctx), "lock").Val() == 1 && ctx.Err() == nil {
				time.Sleep(poll)
			}
			return acquire(ctx)
		}
	})
	lock.TTL = ttl
	return lock
}

// withGoroutines starts a goroutine at each release, or at that of each lost lease, up to a limit.
func withGoroutines(onlyIfLost bool, limit int64, lifetime time.Duration) simlock.Lock {
	return around(small(none), func(p *sim.Process, acquire acquireFunc) acquireFunc {
		var started atomic.Int64
		work := func() {
			select {
			case <-time.After(lifetime):
			case <-p.Context().Done():
			}
		}
		return func(ctx context.Context) (simlock.Lease, error) {
			lease, err := acquire(ctx)
			release := lease.Release
			lease.Release = func(ctx context.Context) error {
				if (isClosed(lease.Lost) || !onlyIfLost) && started.Add(1) <= limit {
					go work()
				}
				return release(ctx)
			}
			return lease, err
		}
	})
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// stoppingAtOneError gives leases whose Renew fails for good once it has failed.
func stoppingAtOneError(lock simlock.Lock) simlock.Lock {
	return around(lock, func(_ *sim.Process, acquire acquireFunc) acquireFunc {
		return func(ctx context.Context) (simlock.Lease, error) {
			lease, err := acquire(ctx)
			var failure error
			renew := lease.Renew
			lease.Renew = func(ctx context.Context) error {
				failure = errors.Join(failure, renew(ctx))
				return failure
			}
			return lease, err
		}
	})
}

func withTTL(used func(given time.Duration) time.Duration) simlock.Lock {
	lock := small(none)
	lock.Open = func(p *sim.Process, ttl time.Duration) (simlock.Client, error) { return small(none).Open(p, used(ttl)) }
	return lock
}

func configuring() simlock.Lock {
	return around(small(none), func(p *sim.Process, acquire acquireFunc) acquireFunc {
		simredis.Client(p, "A").ConfigSet(p.Context(), "maxmemory-policy", "noeviction")
		return acquire
	})
}

// listening sleeps until Redis announces the end of the key, or for some time.
func listening(poll time.Duration) simlock.Lock {
	return around(small(none), func(p *sim.Process, acquire acquireFunc) acquireFunc {
		redis := simredis.Client(p, "A")
		return func(ctx context.Context) (simlock.Lease, error) {
			events := redis.Subscribe(ctx, "__keyspace@0__:lock")
			defer events.Close()
			for redis.Exists(ctx, "lock").Val() == 1 && ctx.Err() == nil {
				select {
				case <-events.Channel():
				case <-time.After(poll):
				case <-ctx.Done():
				}
			}
			return acquire(ctx)
		}
	})
}

func grantingAlways() simlock.Lock {
	return around(small(none), func(p *sim.Process, acquire acquireFunc) acquireFunc {
		return func(ctx context.Context) (simlock.Lease, error) {
			simredis.Client(p, "A").Del(ctx, "lock")
			return acquire(ctx)
		}
	})
}

func allowing(command string, lock simlock.Lock) simlock.Lock {
	lock.Options = []sim.Option{simtest.AllowCommands(command)}
	return lock
}

// countingFromCall returns a lock whose Deadline is early by the time for which Acquire has waited.
func countingFromCall() simlock.Lock {
	return around(small(none), func(_ *sim.Process, acquire acquireFunc) acquireFunc {
		return func(ctx context.Context) (simlock.Lease, error) {
			called := time.Now()
			lease, err := acquire(ctx)
			validity := 10*time.Second - time.Since(called)
			lease.Deadline = func() time.Time { return time.Now().Add(validity) }
			return lease, err
		}
	})
}

// lostAfterWait is countingFromCall for a lock that only signals a loss.
func lostAfterWait() simlock.Lock {
	return around(small(none), func(_ *sim.Process, acquire acquireFunc) acquireFunc {
		return func(ctx context.Context) (simlock.Lease, error) {
			called := time.Now()
			lease, err := acquire(ctx)
			if time.Since(called) > 10*time.Second {
				lost := make(chan struct{})
				close(lost)
				lease.Lost = lost
			}
			return lease, err
		}
	})
}

func TestDeadlineThatIncludesTheWait(t *testing.T) {
	const advice = ". Count it from before the attempt that succeeds"
	for lock, failure := range map[string]string{
		"counts-from-call": "Deadline has passed",
		"lost-after-wait":  "over as soon as it is granted",
	} {
		r := run{lock: lock, properties: simlock.Renewal, folder: t.TempDir()}
		r.expect(t, false, "renewal failed the lock is lost after a wait: .* "+failure+advice)
		r.expect(t, false, "which an earlier run has saved")
	}
}

func TestLeaseThatEndsWithItsContext(t *testing.T) {
	run{lock: string(renewalEndsWithCtx)}.expect(t, false,
		"contention not tested renewal failed wrong adapter", "use Do", "!use Do.*use Do", "! held ", "!two holders")
	run{lock: string(renewalEndsWithCtx), properties: simlock.StaleHolder}.expect(t, false,
		"stale-holder not tested .* use Do")
	run{lock: "known-context", properties: "renewal|stale"}.expect(t, true,
		"renewal known .* stale-holder not tested .* use Do")
	run{lock: "context-by-do", properties: "renewal|stale"}.expect(t, true, "renewal held stale-holder held")
	run{lock: string(neverRenews), properties: simlock.Renewal}.expect(t, false, "!use Do")
}

func TestElectionThatStandsAgain(t *testing.T) {
	run{lock: "stands-again", properties: "free-after-re|contention|stale|waiting"}.expect(t, true,
		"free-after-release held free-after-refusals held contention held stale-holder held waiting held")
}

func TestBothFormsWaitInBothWays(t *testing.T) {
	for _, lock := range []string{"own-limit", "own-limit-by-do"} {
		run{lock: lock, properties: simlock.Waiting}.expect(t, true, "waiting held")
	}
	run{lock: "gives-up-by-do", properties: simlock.Waiting}.expect(t, false,
		"waiting failed a call gives up after 12s, although its context lasts 1m30s")
	run{lock: "hides-limit-by-do", properties: simlock.Waiting}.expect(t, false,
		"waiting failed a call gives up after 10s, but returns no error .its context has no deadline")
}

func TestLongWaitIsNoBusyLoop(t *testing.T) {
	run{lock: "polls-fast", properties: simlock.Waiting}.expect(t, true, "waiting held")
}

func TestWorkersAreNoLeak(t *testing.T) {
	for _, lock := range []string{"pool-for-leases", "pool-for-losses", "slow-goroutines"} {
		run{lock: lock, properties: simlock.NoLeak}.expect(t, true, "no-leak held")
	}
	r := run{lock: "parks-after-loss", properties: simlock.NoLeak, folder: t.TempDir()}
	r.expect(t, false, "no-leak failed goroutine-leak: 3 goroutines of c1 have piled up at unusual_locks_test.go")
	r.expect(t, false, "which an earlier run has saved")
	r.lock = "pool-for-losses"
	r.expect(t, true, "no-leak held")
}

func TestFailedRenewal(t *testing.T) {
	run{lock: "unpromised", properties: simlock.FailedRenewal}.expect(t, true, "failed-renewal not promised")
	run{lock: "unrenewed", properties: simlock.FailedRenewal}.expect(t, true,
		"failed-renewal not tested the holder has made no renewals")
	run{lock: "host-stops", properties: simlock.FailedRenewal}.expect(t, false,
		"failed-renewal failed the renewal of a held lock fails after one failed renewal")
	run{lock: "redlock", properties: simlock.FailedRenewal}.expect(t, true, "failed-renewal held")
}

func TestIgnoredTTL(t *testing.T) {
	run{lock: "fixed-ttl", properties: simlock.FractionalTTL}.expect(t, true,
		"fractional-ttl not tested the lock has ignored its TTL: given 900ms or 2.9s, a lease lasts about 10s")
	for _, lock := range []string{"rounds-up", "sleeps-through"} {
		run{lock: lock, properties: simlock.FractionalTTL}.expect(t, true, "fractional-ttl held")
	}
}

func TestWhatRedisLacksIsReportedOnce(t *testing.T) {
	const once = "!lack.*lack"
	run{lock: "configures"}.expect(t, false, `lacks CONFIG. That is no fault of the lock.* simtest.AllowCommands\("CONFIG"\)`,
		once, "(minority-down not promised |\\S+ not tested ){17}")
	run{lock: "configures", properties: "renewal|stale", flags: []string{"-driftlock.workers=2"}}.expect(t, false,
		"lacks CONFIG")
	run{lock: "configures-allowed", properties: simlock.Renewal}.expect(t, true, "renewal held")
	run{lock: "listens"}.expect(t, false, "lacks KEYSPACE NOTIFICATIONS", once)
	run{lock: "listens-allowed"}.expect(t, false,
		"(minority-down not promised |\\S+ not tested ){17}This lock cannot be tested: .* no fault of the lock")
	run{lock: "listens-and-polls", properties: "free-after-crash|waiting"}.expect(t, true, "free-after-crash held waiting held")
	run{lock: "listens-briefly", properties: simlock.FreeAfterCrash}.expect(t, true, "free-after-crash held")
}

func TestNoticesWithinIsNoCureForAFailureWithoutFaults(t *testing.T) {
	run{lock: "grants-always", properties: "loss"}.expect(t, false, "loss-noticed failed two-holders", "!set NoticesWithin")
}
