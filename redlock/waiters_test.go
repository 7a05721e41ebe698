package redlock_test

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/redlock"
)

// TestReleaseWakesWaiters: a waiter, of another process or of the same, does not wait for the end
// of its pause.
func TestReleaseWakesWaiters(t *testing.T) {
	t.Parallel()
	addrs := addresses(startServers(t, 3))
	holder, waiter := newRedisLock(t, addrs), newRedisLock(t, addrs, redlock.WithRetry(redlock.Between(time.Hour, time.Hour)))
	token, err := holder.Acquire(t.Context(), "k", longTTL)
	wantError(t, err)
	for range 2 {
		waiting := make(chan redlock.Token)
		go func() {
			token, err := waiter.Acquire(t.Context(), "k", longTTL)
			wantError(t, err)
			waiting <- token
		}()
		for _, c := range newClients(t, addrs) {
			eventually(t, "the waiter listens", func() bool { return c.PubSubShardNumSub(t.Context(), "k").Val()["k"] > 0 })
		}
		wantError(t, holder.Release(t.Context(), "k", token))
		select {
		case token = <-waiting:
		case <-time.After(longTTL / 2):
			t.Fatal("the waiter is still waiting")
		}
		holder = waiter
	}
}

// TestNextWaiterAsks: if the waiter that a release woke gives up, the next one does not wait for the
// end of its pause.
func TestNextWaiterAsks(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 3, redlock.WithRetry(redlock.Between(time.Hour, time.Hour)))
		token := acquire(t, l, 10*time.Hour)
		nodes.set(slow(10 * ms))
		ctx, cancel := context.WithCancel(t.Context())
		go l.Acquire(ctx, "k", time.Minute)
		time.Sleep(time.Second)
		time.AfterFunc(time.Second, func() {
			l.Release(t.Context(), "k", token)
			time.Sleep(5 * ms) // the first waiter asks the nodes
			cancel()
		})
		began := time.Now()
		l.Acquire(t.Context(), "k", time.Minute)
		if took := time.Since(began); took > time.Minute {
			t.Errorf("the second waiter got the lock after %v", took)
		}
	})
}

// TestCloseWakesWaiters: Close ends an Acquire that waits.
func TestCloseWakesWaiters(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 3, redlock.WithRetry(redlock.Between(time.Hour, time.Hour)))
		nodes.set(taken)
		time.AfterFunc(time.Second, func() { l.Close() })
		began := time.Now()
		_, err := l.Acquire(t.Context(), "k", time.Minute)
		wantError(t, err, redlock.ErrClosed)
		if took := time.Since(began); took > time.Minute {
			t.Errorf("Acquire returned after %v", took)
		}
	})
}

// TestFairness: of two processes that lock again and again, both get the lock.
func TestFairness(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	addrs := addresses(startServers(t, 3))
	var turns [2]atomic.Int32
	var all sync.WaitGroup
	end := time.Now().Add(2 * time.Second)
	for i := range turns {
		l := newRedisLock(t, addrs)
		all.Go(func() {
			for time.Now().Before(end) {
				token, err := l.Acquire(t.Context(), "k", longTTL)
				wantError(t, err)
				turns[i].Add(1)
				time.Sleep(10 * ms)
				l.Release(t.Context(), "k", token)
			}
		})
	}
	all.Wait()
	if a, b := turns[0].Load(), turns[1].Load(); min(a, b) < (a+b)/20 {
		t.Errorf("one process had the lock %d times, and the other one %d times", a, b)
	}
}

// TestWaitersNoticeOutage: in an outage all waiters give up when the budget is over, and not one after
// another.
func TestWaitersNoticeOutage(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 3)
		acquire(t, l, time.Hour)
		var all sync.WaitGroup
		for range 50 {
			all.Go(func() {
				_, err := l.Acquire(t.Context(), "k", 10*time.Second)
				wantError(t, err, redlock.ErrNoQuorum)
			})
		}
		time.Sleep(time.Second)
		nodes.set(hang)
		began := time.Now()
		if all.Wait(); time.Since(began) > 3*time.Second {
			t.Errorf("the last waiter gave up after %v", time.Since(began))
		}
	})
}

// A listeningNode counts its subscriptions.
type listeningNode struct {
	*fakeNode
	open atomic.Int32
}

func (n *listeningNode) Listen(string, func()) (stop func()) {
	n.open.Add(1)
	return func() { n.open.Add(-1) }
}

// TestMaxSubscriptions: waiters for 20 keys keep to the limit, and all get their locks.
func TestMaxSubscriptions(t *testing.T) {
	t.Parallel()
	_, err := redlock.New([]redlock.Node{new(fakeNode)}, redlock.WithMaxSubscriptions(-1))
	wantError(t, err, redlock.ErrBadArgument)
	for want, option := range map[int32]redlock.Option{
		0: redlock.WithMaxSubscriptions(0), 3: redlock.WithMaxSubscriptions(3), 16: nil,
	} {
		inBubble(t, func(t *testing.T) {
			holder, nodes := newLock(t, 1)
			node := &listeningNode{fakeNode: nodes[0]}
			l, err := redlock.New([]redlock.Node{node}, option)
			wantError(t, err)
			defer l.Close()
			var all sync.WaitGroup
			for i := range 20 {
				key := strconv.Itoa(i)
				_, err := holder.TryAcquire(t.Context(), key, 2*time.Second)
				wantError(t, err)
				all.Go(func() { wantError(t, lockOnce(t.Context(), l, key)) })
			}
			time.Sleep(time.Second)
			waiting := node.open.Load()
			all.Wait()
			time.Sleep(2 * time.Second)
			if after := node.open.Load(); waiting != want || after != 0 {
				t.Errorf("%d subscriptions while calls waited, and %d after; want %d and 0", waiting, after, want)
			}
		})
	}
}
