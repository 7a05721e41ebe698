package redlock_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/lock/batchsize"
	"driftlock/internal/testkit"
	"driftlock/redlock"
)

// A measuredNode notes the size of its batches, and can become more distant.
type measuredNode struct {
	*pacedNode
	further atomic.Int64
	sizes   []int // guarded by mu
}

func (n *measuredNode) Do(reqs []*redlock.Request, replies []redlock.Reply) {
	n.mu.Lock()
	n.sizes = append(n.sizes, len(reqs))
	n.mu.Unlock()
	time.Sleep(time.Duration(n.further.Load()))
	n.pacedNode.Do(reqs, replies)
}

// TestSlowBatchesLimitNothingLater: the rate of a node that was slow for a while is not its capacity.
func TestSlowBatchesLimitNothingLater(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 1)
		l.LimitBatches(4, 4)
		nodes.set(slow(400 * ms))
		crowd(4, func(key string) { wantError(t, redlock.Do(t.Context(), l, key, time.Minute, noWork)) })
		nodes.set(slow(ms))
		for i := range 200 { // one after the other, so no batch is full
			token, err := l.TryAcquire(t.Context(), fmt.Sprint(i), 10*time.Second)
			if err != nil {
				t.Fatal(i, err)
			}
			redlock.Watch(t.Context(), l, fmt.Sprint(i), token, 10*time.Second)
		}
	})
}

func TestBatchesFitNode(t *testing.T) {
	testkit.Thorough(t)
	testkit.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		server
		further       time.Duration // after 200 ms
		callers, want int
	}{
		"pipelined":           {server{Latency: 50 * ms}, 0, 2 * batchsize.ForRedis.Most, batchsize.ForRedis.Most},
		"not Redis":           {server{Latency: 50 * ms}, 0, 300, 128},
		"one after the other": {server{Each: 5 * ms}, 0, 200, 40},
		"near its timeout":    {server{Latency: 300 * ms}, 0, 300, 128},
		"the latency grows":   {server{Latency: 20 * ms}, 100 * ms, 200, 100},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				n := &measuredNode{pacedNode: newPacedNode(newFakeNodes(1)[0], c.server)}
				var node redlock.Node = n
				if name == "pipelined" {
					node = redlock.AsRedis(n, c.Latency)
				}
				l := lockOver(t, []redlock.Node{node})
				end := time.Now().Add(500*ms + 10*c.Latency + 30*c.further)
				time.AfterFunc(200*ms, func() { n.further.Store(int64(c.further)) })
				crowd(c.callers, func(key string) {
					for time.Now().Before(end) && !t.Failed() {
						wantError(t, redlock.Do(t.Context(), l, key, 10*time.Second, noWork))
					}
				})
				n.mu.Lock()
				defer n.mu.Unlock()
				last := slices.Max(n.sizes[max(0, len(n.sizes)-6):])
				if last < c.want || c.further == 0 && slices.Max(n.sizes) > c.want {
					t.Errorf("batches of %v, want %d", n.sizes, c.want)
				}
			})
		})
	}
}

// TestJitterCostsNoLock: one fast batch does not make the others look too large.
func TestJitterCostsNoLock(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := pacedLock(t, []server{{Latency: 100 * ms, JitterPercent: 99}}, redlock.WithNodeTimeout(time.Second))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		var kept atomic.Int32
		crowd(1000, func(key string) {
			redlock.Do(ctx, l, key, 3*time.Second, func(held context.Context, _ redlock.Token) error {
				if <-held.Done(); ctx.Err() != nil {
					kept.Add(1)
				}
				return nil
			})
		})
		if kept.Load() != 1000 {
			t.Errorf("%d of 1000 locks were granted and kept", kept.Load())
		}
	})
}

// TestSlowFirstBatch: the time to connect is no measure for the batches after it.
func TestSlowFirstBatch(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		n := &measuredNode{pacedNode: newPacedNode(newFakeNodes(1)[0], server{Each: 5 * ms})}
		l := lockOver(t, []redlock.Node{n}, redlock.WithNodeTimeout(50*ms))
		n.further.Store(int64(20 * ms))
		time.AfterFunc(ms, func() { n.further.Store(0) })
		crowd(200, func(key string) {
			if err := redlock.Do(t.Context(), l, key, 10*time.Second, noWork); err != nil && !t.Failed() {
				t.Error(err)
			}
		})
	})
}

// TestBatchesFollowTimeouts: a short TTL neither fails behind a long batch, nor keeps batches small for ever.
func TestBatchesFollowTimeouts(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		n := &measuredNode{pacedNode: newPacedNode(newFakeNodes(1)[0], server{Each: 5 * ms})}
		l := lockOver(t, []redlock.Node{n})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		token, _ := l.Acquire(ctx, "k", time.Minute)
		go crowd(100, func(key string) {
			for ctx.Err() == nil {
				redlock.Do(ctx, l, key, 10*time.Second, noWork)
			}
		})
		wantBatch := func(want int) {
			n.mu.Lock()
			defer n.mu.Unlock()
			if got := n.sizes[len(n.sizes)-1]; got != want {
				t.Errorf("a batch of %d, want %d", got, want)
			}
		}
		time.Sleep(time.Second + 60*ms)
		wantBatch(40)
		wantError(t, l.TryExtend(ctx, "k", token, time.Second)) // it does not wait at the gate
		wantBatch(4)
		time.Sleep(2 * time.Second)
		wantBatch(40)
	})
}

// TestQuietTimeLimitsNothingLater: the rate of batches that were nearly empty is not a node's capacity.
func TestQuietTimeLimitsNothingLater(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 1)
		l.LimitBatches(16, 16) // at 50 ms, that renews 1,066 locks in a third of their TTL
		nodes.set(slow(50 * ms))
		crowd(32, func(key string) { wantError(t, redlock.Do(t.Context(), l, key, 10*time.Second, noWork)) })
		for range 150 {
			wantError(t, redlock.Do(t.Context(), l, "k", 10*time.Second, noWork))
		}
		var granted atomic.Int32
		crowd(400, func(key string) {
			if token, err := l.TryAcquire(t.Context(), key, 10*time.Second); err == nil {
				granted.Add(1)
				redlock.Watch(t.Context(), l, key, token, 10*time.Second)
			}
		})
		if granted.Load() != 400 {
			t.Errorf("%d of 400 locks were granted", granted.Load())
		}
	})
}

// TestSlowConnectIsNoDistance: a near Redis gets no large batches because its first answer was slow.
func TestSlowConnectIsNoDistance(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		n := &measuredNode{pacedNode: newPacedNode(newFakeNodes(1)[0], server{Latency: ms})}
		l := lockOver(t, []redlock.Node{redlock.AsRedis(n, ms)})
		n.further.Store(int64(10 * ms))
		time.AfterFunc(15*ms, func() { n.further.Store(0) })
		work := func(key string) { wantError(t, redlock.Do(t.Context(), l, key, 10*time.Second, noWork)) }
		crowd(300, work)
		n.mu.Lock()
		n.sizes = nil
		n.mu.Unlock()
		crowd(600, work)
		n.mu.Lock()
		defer n.mu.Unlock()
		if got := slices.Max(n.sizes); got != 128 {
			t.Errorf("a batch of %d, want 128", got)
		}
	})
}
