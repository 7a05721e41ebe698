package redlock_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/redlock"
)

// A slowStore can renew 200 keys in setTTL. A set gets about 110 of them before their renewals leave no room.
var slowStore = []server{{Each: 15 * ms}}

const setTTL = 3 * time.Second

func newSlowLock(t *testing.T, opts ...redlock.Option) (*redlock.DistributedLock, fakeNodes) {
	return pacedLock(t, slowStore, append(opts, redlock.WithNodeTimeout(500*ms))...)
}

// doAllWithin runs no work under n keys, and gives up after so many TTLs.
func doAllWithin(t *testing.T, l redlock.Locker, prefix string, n int, ttls time.Duration) error {
	ctx, cancel := context.WithTimeout(t.Context(), ttls*setTTL)
	defer cancel()
	return redlock.DoAll(ctx, l, numberedKeys(prefix, n), setTTL, func(context.Context, tokens) error { return nil })
}

func TestDoAllBeyondCapacityIsRefused(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		keys int
		ttls time.Duration
		want []error
	}{
		{90, 3, nil},
		{130, 15, []error{redlock.ErrOverloaded}}, // the order of goroutines decides when: mostly after 8 TTLs
		{170, 8, []error{redlock.ErrOverloaded}},  // mostly after 4
		{1000, 5, []error{redlock.ErrOverloaded}}, // mostly after 2.3
	} {
		inBubble(t, func(t *testing.T) {
			l, nodes := newSlowLock(t)
			began := time.Now()
			wantError(t, doAllWithin(t, l, "k", c.keys, c.ttls), c.want...)
			if took := time.Since(began); took >= c.ttls*setTTL || nodes.holding() > 0 {
				t.Errorf("%d keys: it took %v, and left %d keys", c.keys, took, nodes.holding())
			}
		})
	}
}

// TestDoAllMakesRoom: the set fits only when another job has ended. Until then, further calls must get their turn.
func TestDoAllMakesRoom(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := newSlowLock(t)
		var set sync.WaitGroup
		wantError(t, redlock.DoAll(t.Context(), l, numberedKeys("job", 60), setTTL, func(context.Context, tokens) error {
			set.Go(func() { wantError(t, doAllWithin(t, l, "k", 90, 100)) })
			for range 3 {
				time.Sleep(3 * setTTL)
				wantError(t, doAllWithin(t, l, "other", 1, 20))
			}
			return nil
		}))
		set.Wait()
	})
}

// besideWorkers runs f while so many workers take one job after another. The n-th job of a worker lasts for ttls.
func besideWorkers(t *testing.T, l redlock.Locker, workers int, ttls func(worker, n int) time.Duration, f func()) {
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for i, key := range numberedKeys("worker", workers) {
		running.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				redlock.Do(ctx, l, key, setTTL, func(held context.Context, _ redlock.Token) error {
					select {
					case <-held.Done():
						if ctx.Err() == nil {
							t.Errorf("a worker lost its lock: %v", context.Cause(held))
						}
					case <-time.After(ttls(i, n) * setTTL):
					}
					return nil
				})
			}
		})
	}
	time.Sleep(2 * setTTL)
	f()
	stop()
	running.Wait()
}

// TestDoAllOutlastsLongJobs: workers take the next job whenever there is room, so the set must keep what it has.
func TestDoAllOutlastsLongJobs(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := newSlowLock(t)
		job := func(worker, n int) time.Duration {
			if n == 0 {
				return time.Duration(3 + worker)
			}
			return 60
		}
		besideWorkers(t, l, 60, job, func() { wantError(t, doAllWithin(t, l, "k", 90, 80)) })
	})
}

// TestDoAllGetsThroughFullLock: there are more workers than the lock can renew, so it is full without the set too.
// The node timeout is the default. With that of newSlowLock, a sixth of the TTL, a full lock may grant little but acquires
// whose callers have given up: see "Load" in docs/reference/operations.md.
func TestDoAllGetsThroughFullLock(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := pacedLock(t, slowStore)
		job := func(int, int) time.Duration { return 20 }
		const ttls = 120 // the set needs about 80, and 140 or more if it gives back its keys
		besideWorkers(t, l, 200, job, func() { wantError(t, doAllWithin(t, l, "k", 100, ttls)) })
	})
}

// TestDoAllThatNeverFitsStaysAway: other locks are held for good. The set comes back less and less often.
func TestDoAllThatNeverFitsStaysAway(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		ctx, stop := context.WithTimeout(t.Context(), 200*setTTL)
		defer stop()
		var released time.Time
		l, _ := newSlowLock(t, redlock.WithObserver(observer(func(e redlock.Event) {
			switch {
			case e.Key != "k/0000":
			case e.Kind == redlock.Released:
				released = time.Now()
			case e.Kind == redlock.Granted && !released.IsZero() && time.Since(released) > 5*setTTL:
				stop()
			}
		})))
		besideWorkers(t, l, 60, func(int, int) time.Duration { return 1000 }, func() {
			wantError(t, redlock.DoAll(ctx, l, numberedKeys("k", 90), setTTL, mustNotRun(t)), context.Canceled)
		})
	})
}

// A throttledNode takes a time for each request, which a test may change.
type throttledNode struct {
	redlock.Node
	each atomic.Int64
}

func (n *throttledNode) Do(reqs []*redlock.Request, replies []redlock.Reply) {
	time.Sleep(time.Duration(n.each.Load() * int64(len(reqs))))
	n.Node.Do(reqs, replies)
}

func TestDoAllOutlastsSlowMoment(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		n := &throttledNode{Node: newFakeNodes(1)[0]}
		n.each.Store(int64(ms))
		time.AfterFunc(200*ms, func() { n.each.Store(int64(5 * ms)) })
		time.AfterFunc(2200*ms, func() { n.each.Store(int64(ms)) })
		l := lockOver(t, []redlock.Node{n}, redlock.WithNodeTimeout(500*ms))
		wantError(t, doAllWithin(t, l, "k", 900, 10))
	})
}

// A persistentLocker asks again when its lock is overloaded.
type persistentLocker struct{ redlock.Locker }

func (l persistentLocker) Acquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	for {
		token, err := l.Locker.Acquire(ctx, key, ttl)
		if !errors.Is(err, redlock.ErrOverloaded) || ctx.Err() != nil {
			return token, err
		}
		time.Sleep(100 * ms)
	}
}

func TestDoAllIsAdmittedWhenWaiterHasLeft(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := newSlowLock(t, redlock.WithMaxWaiters(1))
		go func() { wantError(t, lockOnce(t.Context(), l, "other")) }()
		time.Sleep(ms)
		wantError(t, doAllWithin(t, persistentLocker{l}, "k", 2, 1))
	})
}

func TestLargeSetsTakeTurns(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := newSlowLock(t)
		crowd(3, func(job string) { wantError(t, doAllWithin(t, l, job, 90, 100)) })
	})
}

func TestDoAllCountsAsOneWaiter(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 1, redlock.WithMaxWaiters(2))
		nodes.set(slow(10 * ms))
		nodes.set(taken)
		var set sync.WaitGroup
		waitForK := func(prefix string, n int) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err := redlock.DoAll(ctx, struct{ redlock.Locker }{l}, append(numberedKeys(prefix, n), "k"), longTTL, mustNotRun(t))
			wantError(t, err, context.DeadlineExceeded, redlock.ErrLockAlreadyHeld)
		}
		set.Go(func() { waitForK("a", 300) })
		for range 20 {
			wantError(t, lockOnce(t.Context(), l, "other"))
		}
		set.Go(func() { waitForK("b", 1) })
		time.Sleep(time.Second)
		wantError(t, doAllWithin(t, l, "third", 2, 1), redlock.ErrOverloaded)
		set.Wait()
		crowd(2, func(job string) { wantError(t, doAllWithin(t, l, job, 10, 1)) })
	})
}

// If each key counted as a waiter, the limit would leave the set one key for each round trip.
func TestMaxWaitersDoesNotSlowDoAll(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		const keys, roundTrip = 100, 10 * ms
		l, nodes := newLock(t, 1, redlock.WithMaxWaiters(1))
		nodes.set(slow(roundTrip))
		began := time.Now()
		wantError(t, doAllWithin(t, l, "k", keys, 1))
		if trips := int(time.Since(began) / roundTrip); trips >= keys/2 {
			t.Errorf("%d free keys have taken %d round trips", keys, trips)
		}
	})
}

func TestObserversPanicReachesCallerOfDoAll(t *testing.T) {
	t.Parallel()
	for _, kind := range []redlock.Kind{redlock.Attempted, redlock.Granted, redlock.Released} {
		inBubble(t, func(t *testing.T) {
			l, nodes := newLock(t, 1, redlock.WithObserver(observer(func(e redlock.Event) {
				if e.Kind == kind && e.Key == "k/0002" {
					panic(errDown)
				}
			})))
			defer func() {
				if p := recover(); p != errDown || nodes.holding() > 0 {
					t.Errorf("%s: the panic is %v, and %d keys are left", kind, p, nodes.holding())
				}
			}()
			doAllWithin(t, l, "k", 5, 1)
		})
	}
}

func TestCloseReleasesKeysOfDoAllThatWaits(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 3)
		nodes.set(slow(10 * ms))
		nodes.set(taken)
		go func() {
			keys := append(numberedKeys("a", 100), "k")
			wantError(t, redlock.DoAll(t.Context(), l, keys, longTTL, mustNotRun(t)), redlock.ErrClosed)
		}()
		time.Sleep(time.Second)
		before := nodes.holding()
		wantError(t, l.Close())
		if after := nodes.holding(); before != 300 || after > 0 {
			t.Errorf("the servers have %d keys before Close, and %d after it", before, after)
		}
	})
}

func TestCloseLeavesKeysOfDoAllThatWorks(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 1)
		err := redlock.DoAll(t.Context(), l, numberedKeys("k", 5), longTTL, func(context.Context, tokens) error {
			began := time.Now()
			wantError(t, l.Close())
			if took := time.Since(began); took > 0 || nodes.holding() != 5 {
				t.Errorf("Close took %v, and left %d keys", took, nodes.holding())
			}
			return nil
		})
		wantError(t, err, redlock.ErrClosed)
	})
}
