package redlock_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/redlock"
)

// A measuredNode notes the size of its batches, and can become more distant.
type measuredNode struct {
	pacedNode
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
	t.Parallel()
	for name, c := range map[string]struct {
		server
		further       time.Duration // after 200 ms
		callers, want int
	}{
		"pipelined":           {server{Latency: 50 * ms}, 0, 2 * redlock.LargestBatch, redlock.LargestBatch},
		"near":                {server{Latency: 3 * ms}, 0, 300, 128},
		"one after the other": {server{Each: 5 * ms}, 0, 200, redlock.BatchRoundTrips},
		"the latency grows":   {server{Latency: 20 * ms}, 100 * ms, 200, 100},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				n := &measuredNode{pacedNode: pacedNode{newFakeNodes(1)[0], c.server}}
				l := lockOver(t, []redlock.Node{n})
				end := time.Now().Add(500*ms + 30*c.further)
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
