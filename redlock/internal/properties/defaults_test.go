package properties

import (
	"context"
	"errors"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// The lock without options, over go-redis, on simulated machines: what it promises, and what it leaves behind.

// TestDefaultLockUnderFaults: clients take the lock in each way, cancel their calls, and close the lock at any moment. They
// meet every fault of a service, and suspends. No two hold the lock at once, no work outlives its lock, and the
// invariants hold.
func TestDefaultLockUnderFaults(t *testing.T) {
	machines.Need(t)
	const ttl = 2500 * ms
	space := sim.Service().Nodes(1, 3).TTL(ttl).With("suspend").With("step")
	scenarios := simtest.Scenarios(space.Length(8 * ttl).Recovery(8 * ttl))
	checkEachVariant(t, func(t *testing.T, rt *rapid.T, variant ...redlock.Option) {
		runProgram(t, rt, scenarios.Draw(rt, "scenario"), withLockUntilTheEnd(func(p *sim.Process, lock *program) {
			latest := p.Shared("the latest holder", func() any { return new(redlock.Token) }).(*redlock.Token)
			work := func(ctx context.Context, token redlock.Token) error {
				if token.Valid() {
					*latest = token
					p.Reached("work under the lock")
				}
				for range p.Rand("steps", 8) {
					time.Sleep(min(ttl/4, token.Remaining()-time.Microsecond))
					if token.Valid() && *latest != token {
						p.Fatalf("a rival has got the lock, and my token is still valid")
					}
				}
				if time.Sleep(ms); !token.Valid() && clock.Sleep(ctx, p.Clock(), 100*ms) == nil {
					p.Fatalf("the context has outlived the lock")
				}
				return nil
			}
			for range 4 {
				end := []ending{stays, stays, cancels, cancels, closes}[p.Rand("ending", 5)]
				ctx, stop := end.after(upTo(p, []time.Duration{10 * ms, 2 * ttl}[p.Rand("soon", 2)]), lock)
				if p.Rand("renews", 2) == 0 {
					redlock.Do(ctx, lock, "k", ttl, work)
				} else if token, err := lock.Acquire(ctx, "k", ttl); err == nil {
					held, cancel := clock.WithTimeout(ctx, lock.Clock(), token.Remaining())
					work(held, token)
					cancel()
					lock.Release(ctx, "k", token)
				}
				stop()
			}
		}, variant...))
	})
}

// TestDeadlineIsInTrueTime: the servers keep a key for its TTL, to the millisecond. Its holder trusts it for what the
// formula leaves of that, and a watch that cannot renew ends then, whether the wall clock steps or stops, or the machine
// sleeps.
func TestDeadlineIsInTrueTime(t *testing.T) {
	machines.Need(t)
	rapid.Check(t, func(rt *rapid.T) {
		const asks, cutOff = time.Second, 1100 * ms
		sc, ttl := steady(rt, 1), drawTTL(rt, 2*time.Second)
		sc.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: serversOf(sc), At: clock.Duration(cutOff)}}
		f := scenario.Fault{On: "c1", At: clock.Duration(cutOff + share(rt, "start of the fault", ttl))}
		f.Kind = rapid.SampledFrom([]string{"step", "suspend", "freeze", "pause"}).Draw(rt, "fault")
		size := clock.Duration(ms + share(rt, "size of the fault", ttl))
		if f.Kind == "step" {
			f.By = rapid.SampledFrom([]clock.Duration{-size, size}).Draw(rt, "step")
		} else {
			f.For = size
		}
		sc.Faults = []scenario.Fault{f}
		extends := rapid.Bool().Draw(rt, "an extend sets the TTL")

		runProgram(t, rt, sc, withLock(func(p *sim.Process, lock *program) {
			lock.connect()
			lock.keyTTLs() // which dials
			sleepUntil(p, asks)
			var earlier redlock.Token
			if extends {
				earlier, _ = lock.TryAcquire(p.Context(), "k", ttl/2)
			}
			start := p.TrueTime()
			token, _, err := lock.AcquireOrExtend(p.Context(), "k", earlier, ttl)
			if err != nil {
				p.Fatalf("%v", err)
			}
			for _, left := range lock.keyTTLs() {
				if left > ttl || left < ttl-(p.TrueTime()-start) {
					p.Fatalf("%v after a request for %v, a key has %v left", p.TrueTime()-start, ttl, left)
				}
			}
			deadline := start + defaults.validity(ttl, 0)
			held, stop := redlock.Watch(p.Context(), lock, "k", token, ttl)
			defer stop()
			for isOver := false; !isOver; time.Sleep(ttl / 16) {
				isOver = p.TrueTime() > deadline+ms
				if left, want := token.Remaining(), max(0, deadline-p.TrueTime()); left != want {
					p.Fatalf("at %v the token has %v left, want %v", p.TrueTime(), left, want)
				}
			}
			if !errors.Is(context.Cause(held), redlock.ErrLockExpired) {
				p.Fatalf("after the deadline, the cause of the holder's context is %v", context.Cause(held))
			}
		}))
	})
}

// TestNoKeyOutlivesItsCall: replies get lost for a while, connections are reset, and the caller may cancel at any moment.
// Soon after the faults have ended, and long before the TTL, no server has a key of a call that has failed or of a lock
// that was released.
func TestNoKeyOutlivesItsCall(t *testing.T) {
	machines.Need(t)
	checkEachVariant(t, func(t *testing.T, rt *rapid.T, variant ...redlock.Option) {
		const asks = time.Second
		sc, ttl := steady(rt, 1), drawTTL(rt, time.Minute)
		servers := serversOf(sc)
		from := asks + share(rt, "start of the loss", 5*latency)
		lasts := ms + share(rt, "length of the loss", 12*time.Second)
		sc.Network.Cuts = []network.Cut{{
			From: servers[rapid.IntRange(0, len(servers)-1).Draw(rt, "servers that are spared"):], To: []string{"c1"},
			At: clock.Duration(from), For: clock.Duration(lasts), OneWay: true,
		}}
		if rapid.Bool().Draw(rt, "a reset") {
			sc.Faults = []scenario.Fault{{Kind: "reset", On: "c1", At: clock.Duration(asks + share(rt, "reset", 5*latency))}}
		}
		end := rapid.SampledFrom([]ending{stays, cancels}).Draw(rt, "ending")
		patience := share(rt, "patience", rapid.SampledFrom([]time.Duration{5 * latency, 2 * time.Second}).Draw(rt, "scale"))
		waits := rapid.Bool().Draw(rt, "Acquire, and not TryAcquire")

		runProgram(t, rt, sc, withLock(func(p *sim.Process, lock *program) {
			lock.connect()
			sleepUntil(p, asks)
			ctx, stop := end.after(patience, lock)
			defer stop()
			acquire := lock.TryAcquire
			if waits {
				acquire = lock.Acquire
			}
			token, err := acquire(ctx, "k", ttl)
			if err == nil {
				err = lock.Release(ctx, "k", token)
			}
			sleepUntil(p, from+lasts+20*time.Second)
			if left := lock.keyTTLs(); len(left) > 0 {
				p.Fatalf("keys with %v to live are left; the call has returned %v", left, err)
			}
		}, variant...))
	})
}

// TestLostReplyRepeatsNoAcquire: go-redis would send a command again after a reset. The lock does not let it, so no
// caller is told that another client holds a lock which only its own key blocks.
func TestLostReplyRepeatsNoAcquire(t *testing.T) {
	machines.Need(t)
	rapid.Check(t, func(rt *rapid.T) {
		const asks = time.Second
		sc, ttl := steady(rt, 1), drawTTL(rt, 10*time.Second)
		sc.Faults = []scenario.Fault{{Kind: "reset", On: "c1", At: clock.Duration(asks + share(rt, "reset", 3*latency))}}
		runProgram(t, rt, sc, withLock(func(p *sim.Process, lock *program) {
			lock.connect()
			sleepUntil(p, asks)
			if _, err := lock.TryAcquire(p.Context(), "k", ttl); err != nil && !errors.Is(err, redlock.ErrNoQuorum) {
				p.Fatalf("without a rival, TryAcquire returns %v", err)
			}
		}))
	})
}

// TestEndedCallLeavesNoKey: a caller cancels, or the lock is closed, at any moment of an Acquire. The call returns
// promptly with that reason, and leaves no key and no subscription. A rival has the lock on some servers.
func TestEndedCallLeavesNoKey(t *testing.T) {
	machines.Need(t)
	checkEachVariant(t, func(t *testing.T, rt *rapid.T, variant ...redlock.Option) {
		const asks = time.Second
		sc, ttl := steady(rt, 1), drawTTL(rt, 10*time.Second)
		taken := rapid.IntRange(0, len(sc.Nodes)).Draw(rt, "servers of the rival")
		end := rapid.SampledFrom([]ending{cancels, closes}).Draw(rt, "ending")
		patience := share(rt, "patience", rapid.SampledFrom([]time.Duration{5 * latency, time.Second}).Draw(rt, "scale"))

		runProgram(t, rt, sc, withLock(func(p *sim.Process, lock *program) {
			lock.connect()
			for _, client := range lock.clients[:taken] {
				client.Set(p.Context(), "k", "the rival", time.Minute)
			}
			sleepUntil(p, asks)
			ctx, stop := end.after(patience, lock)
			defer stop()
			_, err := lock.Acquire(ctx, "k", ttl)
			if err == nil && taken < majority(len(lock.clients)) {
				return
			}
			if late := p.TrueTime() - asks - patience; !errors.Is(err, end.err()) || late > 5*latency {
				p.Fatalf("%v after %s, Acquire returns %v", late, end, err)
			}
			if end == closes {
				time.Sleep(5 * latency) // Close waits for the releases, and the call need not
			}
			if left := lock.keyTTLs(); len(left) != taken {
				p.Fatalf("%d servers have the key, and the rival has %d", len(left), taken)
			}
			if end != closes {
				time.Sleep(listensForPleas)
			}
			lock.expectNoSubscription()
		}, variant...))
	})
}

// TestWorkKeepsItsKeys: a caller cancels, or the lock is closed, while Do runs some work. The context of the work ends at
// once, but the work takes time to wind down. After a cancellation it has the lock until it returns, and then Do releases
// it. After Close it has the lock until the deadline, and every call is refused.
func TestWorkKeepsItsKeys(t *testing.T) {
	machines.Need(t)
	rapid.Check(t, func(rt *rapid.T) {
		sc, ttl := steady(rt, 1), drawTTL(rt, 2*time.Second)
		end := rapid.SampledFrom([]ending{cancels, closes}).Draw(rt, "ending")
		patience, windsDown := 100*ms+share(rt, "patience", 2*ttl), share(rt, "winding down", 3*ttl)

		runProgram(t, rt, sc, withLock(func(p *sim.Process, lock *program) {
			ctx, stop := end.after(patience, lock)
			defer stop()
			err := redlock.Do(ctx, lock, "k", ttl, func(ctx context.Context, token redlock.Token) error {
				<-ctx.Done()
				if cause := context.Cause(ctx); !errors.Is(cause, end.err()) || p.TrueTime() > patience+ms || !token.Valid() {
					p.Fatalf("the context ends at %v with %v, and the token has %v left", p.TrueTime(), cause, token.Remaining())
				}
				mustHold := p.TrueTime() + token.Remaining()
				for p.TrueTime() < patience+windsDown {
					keys := len(lock.keyTTLs())
					if isDue := end == cancels || p.TrueTime() < mustHold; isDue && (keys < len(lock.clients) || !token.Valid()) {
						p.Fatalf("at %v, %d servers have the key, and the token has %v left", p.TrueTime(), keys, token.Remaining())
					}
					time.Sleep(ttl / 4)
				}
				return nil
			})
			if end == cancels && (err != nil || len(lock.keyTTLs()) > 0) {
				p.Fatalf("Do returns %v, and leaves keys with %v to live", err, lock.keyTTLs())
			}
			if _, next := lock.TryAcquire(p.Context(), "other", ttl); end == closes && !errors.Is(next, redlock.ErrClosed) {
				p.Fatalf("after Close, TryAcquire returns %v", next)
			}
			if end == closes && !errors.Is(err, redlock.ErrClosed) {
				p.Fatalf("after Close, Do returns %v", err)
			}
		}))
	})
}

// TestDoReleasesHoweverWorkEnds: the work returns, fails or panics. Do passes that on, and leaves no key.
func TestDoReleasesHoweverWorkEnds(t *testing.T) {
	machines.Need(t)
	rapid.Check(t, func(rt *rapid.T) {
		sc, ttl := steady(rt, 1), drawTTL(rt, 2*time.Second)
		f := rapid.SampledFrom([]fate{succeeds, fails, panics}).Draw(rt, "fate")
		lasts := share(rt, "work", 2*ttl)

		runProgram(t, rt, sc, withLock(func(p *sim.Process, lock *program) {
			got := catch(func() error {
				return redlock.Do(p.Context(), lock, "k", ttl, func(ctx context.Context, token redlock.Token) error {
					time.Sleep(lasts)
					return f.endWork(ctx, lock, token)
				})
			})
			if left := lock.keyTTLs(); got != f.result() || len(left) > 0 {
				p.Fatalf("Do ends with %v, want %v, and leaves keys with %v to live", got, f.result(), left)
			}
		}))
	})
}
