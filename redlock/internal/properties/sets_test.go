package properties

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// keySets draws the keys of so many callers. They overlap, come in any order, and may repeat.
func keySets(rt *rapid.T, callers int) [][]string {
	keys := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c", "d", "e", "f"}), 1, 5)
	return rapid.SliceOfN(keys, callers, callers).Draw(rt, "keys")
}

// A ledger is a Locker for one caller. It notes the keys that the caller has got and not released, and fails the run if
// the caller waits for a key while it has a larger one.
type ledger struct {
	redlock.Locker
	p    *sim.Process
	held sync.Map
}

func (l *ledger) keys() (keys []string) {
	for key := range l.held.Range {
		keys = append(keys, key.(string))
	}
	slices.Sort(keys)
	return keys
}

func (l *ledger) Acquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	if held := l.keys(); len(held) > 0 && slices.Max(held) >= key {
		l.p.Fatalf("it waits for %s while it holds %v", key, held)
	}
	token, err := l.Locker.Acquire(ctx, key, ttl)
	if err == nil {
		l.held.Store(key, token)
	}
	return token, err
}

func (l *ledger) TryAcquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	token, err := l.Locker.TryAcquire(ctx, key, ttl)
	if err == nil {
		l.held.Store(key, token)
	}
	return token, err
}

func (l *ledger) Release(ctx context.Context, key string, token redlock.Token) error {
	l.held.CompareAndDelete(key, token)
	return l.Locker.Release(ctx, key, token)
}

// TestDoAllFinishes: each of eight callers with overlapping keys gets them all, and loses none, although many wait for
// longer than a TTL.
func TestDoAllFinishes(t *testing.T) {
	testkit.Thorough(t)
	machines.Exclude(t)
	testkit.Slow(t)
	testkit.FixSeed(t) // any race can be lost, so five TTLs are no bound
	checkEachVariant(t, func(t *testing.T, rt *rapid.T, variant ...redlock.Option) {
		sets := keySets(rt, 8)
		setsOf := map[string][][]string{"c1": sets[:4], "c2": sets[4:]}
		simtest.Run(t, rt, healthy.Draw(rt, "scenario"), func(p *sim.Process) {
			for _, keys := range setsOf[p.Client()] {
				p.Go(func(p *sim.Process) {
					ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 5*ttl)
					defer cancel()
					lock := &ledger{Locker: p.Lock(variant...), p: p}
					err := redlock.DoAll(ctx, lock, keys, ttl, func(ctx context.Context, tokens map[string]redlock.Token) error {
						for _, key := range keys {
							if granted, _ := lock.held.Load(key); granted != tokens[key] || !tokens[key].Valid() {
								p.Fatalf("the work has no valid token for %s", key)
							}
						}
						return clock.Sleep(ctx, p.Clock(), ttl/4)
					})
					if err != nil || len(lock.keys()) > 0 {
						p.Fatalf("DoAll of %v returned %v, and still holds %v", keys, err, lock.keys())
					}
				})
			}
		})
	})
}

// TestDoAllUnderFaults: the loss of any key ends the context, and DoAll reports it. However a call ends, it has released
// every key that it got.
func TestDoAllUnderFaults(t *testing.T) {
	testkit.Thorough(t)
	machines.Exclude(t)
	testkit.Slow(t)
	checkEachVariant(t, func(t *testing.T, rt *rapid.T, variant ...redlock.Option) {
		sets := keySets(rt, 2)
		simtest.Run(t, rt, faulty.Draw(rt, "scenario"), func(p *sim.Process) {
			lock := &ledger{Locker: p.Lock(variant...), p: p}
			for range 2 {
				keys, lost := sets[p.Rand("keys", 2)], false
				ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), upTo(p, 6*ttl))
				err := redlock.DoAll(ctx, lock, keys, ttl, func(ctx context.Context, tokens map[string]redlock.Token) error {
					token := tokens[keys[0]] // they are in any order
					clock.Sleep(ctx, p.Clock(), token.Remaining())
					if lost = !token.Valid(); lost && clock.Sleep(ctx, p.Clock(), ms) == nil {
						p.Fatalf("the context has outlived the lock on %s", keys[0])
					}
					return nil
				})
				cancel()
				if lost && !errors.Is(err, redlock.ErrLockLost) {
					p.Fatalf("%s was lost, and DoAll returned %v", keys[0], err)
				}
				if len(lock.keys()) > 0 {
					p.Fatalf("DoAll returned %v, and still holds %v", err, lock.keys())
				}
			}
		}, simtest.AllowWarnings("late-assertion")) // once a run has ended, no call of the lock works
	})
}

// TestDoAllWithoutGoroutines: DoAll blocks only through its clock, so it also runs outside of a bubble.
func TestDoAllWithoutGoroutines(t *testing.T) {
	machines.Exclude(t)
	jobs := 0
	for seed := range 20 {
		verdict, err := sim.Test(faulty.Example(seed), sim.Do(func(p *sim.Process) {
			keys := []string{"a", "b", "c"}
			redlock.DoAll(p.Context(), p.Lock(), keys, ttl, func(ctx context.Context, _ map[string]redlock.Token) error {
				jobs++
				return clock.Sleep(ctx, p.Clock(), ttl)
			})
		}))
		if err != nil || !verdict.OK() {
			t.Fatalf("seed %d: %v, %v", seed, verdict, err)
		}
	}
	if jobs == 0 {
		t.Error("no job has run")
	}
}
