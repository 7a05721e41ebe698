package redlock_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/redlock"
)

// watched returns the context of a lock of 10 s that all three nodes have granted.
func watched(t *testing.T) (held context.Context, nodes fakeNodes) {
	nodes = newFakeNodes(3)
	l := lockOver(t, []redlock.Node{plainSetNode{nodes[0]}, plainSetNode{nodes[1]}, plainSetNode{nodes[2]}})
	held, _ = redlock.Watch(t.Context(), l, "k", acquire(t, l, 10*time.Second), 10*time.Second)
	time.Sleep(time.Second)
	return held, nodes
}

// TestRollingMaintenance: one server after the other is away for longer than the TTL, or restarts without its keys. The
// next follows a TTL later. The server is slow meanwhile, so its answers come after those of a quorum.
func TestRollingMaintenance(t *testing.T) {
	t.Parallel()
	for _, away := range []time.Duration{0, 15 * time.Second} {
		inBubble(t, func(t *testing.T) {
			held, nodes := watched(t)
			for _, i := range []int{0, 1, 2, 0} {
				nodes.set(down, i)
				time.Sleep(away)
				nodes.set(flushed, i)
				nodes.set(healthy)
				nodes.set(slow(20*ms), i)
				time.Sleep(10 * time.Second)
			}
			wantError(t, context.Cause(held))
		})
	}
}

// TestRollingRestartsCostNoneOfManyLocks: far more locks want a refill at once than may be in flight.
func TestRollingRestartsCostNoneOfManyLocks(t *testing.T) {
	t.Parallel()
	locks := 1000
	if testkit.IsThorough() {
		locks = 5000
	}
	inBubble(t, func(t *testing.T) {
		const ttl = 10 * time.Second
		l, nodes := newLock(t, 3)
		for i := range nodes {
			nodes.set(slow(ms+time.Duration(2-i)*ms/20), i)
		}
		ctx, stop := context.WithCancel(t.Context())
		var all sync.WaitGroup
		var lost atomic.Int64
		for i := range locks {
			all.Go(func() {
				err := redlock.Do(ctx, l, fmt.Sprint(i), ttl, func(ctx context.Context, _ redlock.Token) error {
					<-ctx.Done()
					return nil
				})
				if err != nil {
					lost.Add(1)
				}
			})
		}
		time.Sleep(time.Second)
		for i := range nodes {
			nodes.set(flushed, i)
			time.Sleep(ttl)
		}
		if keys := nodes.holding(); lost.Load() > 0 || keys != 3*locks {
			t.Errorf("%d of %d locks are lost, and the servers have %d keys", lost.Load(), locks, keys)
		}
		stop()
		all.Wait()
	})
}

// TestRefillHidesNoLoss: node 1 loses the key before node 0 has it back, so another client may have had both.
func TestRefillHidesNoLoss(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		held, nodes := watched(t)
		nodes.set(flushed, 0)
		nodes.set(slow(100*ms), 0)
		for nodes.count("extend k") < 5 { // the second renewal has its quorum, and the key is on its way to node 0
			time.Sleep(ms)
		}
		nodes.set(flushed, 1)
		time.Sleep(time.Second)
		wantError(t, context.Cause(held), redlock.ErrLockNotHeld)
		if sets := nodes.count("acquire k"); sets != 4 {
			t.Errorf("%d SETs, want those of the grant and one more", sets)
		}
	})
}

// A plainSetNode refuses a SET of its owner's own key like any other, as Redis does.
type plainSetNode struct{ *fakeNode }

func (n plainSetNode) Do(reqs []*redlock.Request, replies []redlock.Reply) {
	hadKey := fakeNodes{n.fakeNode}.holding() > 0
	n.fakeNode.Do(reqs, replies)
	for i, r := range reqs {
		if hadKey && r.Op == redlock.OpAcquire && replies[i].Status == redlock.Done {
			replies[i].Status = redlock.Others
		}
	}
}

// TestRefillWhoseReplyIsLost: the next SET is refused by the holder's own key. The node must count again all the same.
func TestRefillWhoseReplyIsLost(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		held, nodes := watched(t)
		nodes.set(flushed, 0)
		nodes.set(slow(100*ms), 0)
		for nodes.count("extend k") < 6 { // the first renewal finds that the key is gone, and the second sets it
			time.Sleep(ms)
		}
		time.Sleep(75 * ms) // the SET is in flight
		nodes.set(mute, 0)
		time.Sleep(time.Second)
		nodes.set(healthy, 0)
		nodes.set(slow(100*ms), 0)
		time.Sleep(10 * time.Second)
		nodes.set(down, 1)
		time.Sleep(time.Minute)
		wantError(t, context.Cause(held))
	})
}
