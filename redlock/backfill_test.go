package redlock_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"driftlock/redlock"
)

// bareGrant watches a lock that nodes 0 and 1 granted. A competitor has node 2, with a higher fencing token.
func bareGrant(t *testing.T) (l redlock.Locker, nodes fakeNodes, token redlock.Token, held context.Context) {
	l, nodes = newLock(t, 3, redlock.WithFencing())
	nodes.set(taken, 2)
	nodes.set(func(n *fakeNode) { n.fences["k"] = 7 }, 2)
	token = acquire(t, l, 10*time.Second)
	held, _ = redlock.Watch(t.Context(), l, "k", token, 10*time.Second)
	return l, nodes, token, held
}

func TestBackfillSurvivesFailure(t *testing.T) {
	t.Parallel()
	for freeAfter, failAfter := range map[time.Duration]time.Duration{ms: 10 * ms, time.Minute: 4 * time.Second} {
		inBubble(t, func(t *testing.T) {
			l, nodes, token, held := bareGrant(t)
			time.Sleep(freeAfter)
			nodes.set(flushed, 2)
			time.Sleep(failAfter)
			nodes.set(down, 0)
			time.Sleep(time.Minute)
			wantError(t, context.Cause(held))
			wantError(t, l.Release(t.Context(), "k", token))
			if fence, _ := token.Fence(); fence != 1 || nodes.holding() > 0 {
				t.Errorf("fencing token %d, %d keys left", fence, nodes.holding())
			}
		})
	}
}

// TestBackfillHidesNoLoss: nodes 1 and 2 were free together, so another client may have had the lock.
func TestBackfillHidesNoLoss(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		_, nodes, _, held := bareGrant(t)
		nodes.set(flushed, 1, 2)
		time.Sleep(time.Second)
		wantError(t, context.Cause(held), redlock.ErrLockNotHeld)
	})
}

func TestBackfillKeepsDeadline(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		_, nodes, token, _ := bareGrant(t)
		deadline := token.ValidUntil()
		nodes.set(down, 0)
		nodes.set(flushed, 2)
		time.Sleep(5 * time.Second)
		if nodes.holding() != 3 || !token.ValidUntil().Equal(deadline) {
			t.Errorf("%d keys, and the deadline moved by %v", nodes.holding(), token.ValidUntil().Sub(deadline))
		}
	})
}

// TestBackfillIsReleased: also on a node to which the first acquire was never sent.
func TestBackfillIsReleased(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 3)
		nodes.set(func(n *fakeNode) { n.err = redlock.ErrUnsent }, 2)
		token := acquire(t, l, 10*time.Second)
		nodes.set(healthy)
		redlock.Watch(t.Context(), l, "k", token, 10*time.Second)
		time.Sleep(7 * time.Second) // two renewals: the first may have its quorum before node 2 reports the key missing
		before := nodes.holding()
		wantError(t, l.Release(t.Context(), "k", token))
		if after := nodes.holding(); before != 3 || after != 0 {
			t.Errorf("%d keys before the release and %d after it", before, after)
		}
	})
}

// TestBackfillStopsAtRelease: one that is still queued is not sent.
func TestBackfillStopsAtRelease(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes, token, _ := bareGrant(t)
		nodes.set(slow(100*ms), 2)
		l.TryAcquire(t.Context(), "occupies the lane", time.Second)
		time.Sleep(50 * ms)
		wantError(t, l.Release(t.Context(), "k", token))
		if n := nodes.count("acquire k"); n != 3 {
			t.Errorf("%d acquires, want only the first three", n)
		}
	})
}

// TestBackfillHidesNoLateSet: the release deletes the backfilled key, and then the first SET arrives.
func TestBackfillHidesNoLateSet(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		nodes := newFakeNodes(3)
		l := lockOver(t, []redlock.Node{nodes[0], nodes[1], &lateNode{nodes[2], 45 * time.Second}})
		wantError(t, redlock.Do(t.Context(), l, "k", time.Minute, func(context.Context, redlock.Token) error {
			if time.Sleep(42 * time.Second); nodes.holding() != 3 {
				t.Error("there was no backfill")
			}
			return nil
		}))
		if time.Sleep(8 * time.Second); nodes.holding() > 0 {
			t.Error("the late SET kept its key")
		}
	})
}

// TestReleaseOnProbationWaitsForBusyNode: the yes of a node on probation decides nothing.
func TestReleaseOnProbationWaitsForBusyNode(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 3)
		l.LimitBatches(1, 1)
		nodes.set(taken, 2)
		token := acquire(t, l, time.Minute)
		time.Sleep(ms)
		nodes.set(flushed, 2)
		_, stop := redlock.Watch(t.Context(), failingExtends{l}, "k", token, time.Minute)
		time.Sleep(time.Second) // the third node has the key now, and stays on probation
		stop()
		var others []redlock.Token
		for i := range 5 {
			other, _ := l.Acquire(t.Context(), fmt.Sprint(i), time.Minute)
			others = append(others, other)
		}
		time.Sleep(ms)
		nodes.set(slow(300*ms), 0)
		for i, other := range others {
			go l.Release(t.Context(), fmt.Sprint(i), other)
		}
		time.Sleep(ms)
		wantError(t, l.Release(t.Context(), "k", token))
	})
}

type failingExtends struct{ redlock.Locker }

func (failingExtends) TryExtend(context.Context, string, redlock.Token, time.Duration) error {
	return redlock.ErrNoQuorum
}
