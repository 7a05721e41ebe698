package redlock_test

import (
	"slices"
	"testing"
	"time"

	"driftlock/redlock"
)

// A busyNode is a server on which other clients use up fencing tokens between any two acquires.
type busyNode struct {
	rise    uint64         // how many tokens they use
	refusal redlock.Status // its answer to a token that is too low
	highest uint64
	skipped []uint64 // by each acquire
}

func (n *busyNode) Name() string { return "busy" }

func (n *busyNode) Do(reqs []*redlock.Request, replies []redlock.Reply) {
	for i, r := range reqs {
		replies[i].Status = redlock.Done
		if r.Op != redlock.OpAcquire {
			continue
		}
		n.skipped = append(n.skipped, r.Fence-n.highest-1)
		n.highest += n.rise
		if r.Fence <= n.highest {
			replies[i].Status = n.refusal
		}
		n.highest = max(n.highest, r.Fence)
		replies[i].Fence = n.highest
	}
}

// TestSkippedFencingTokens: a call skips tokens only after it was overtaken twice, and few more than it needs. The
// first request of each attempt skips none, and the next call starts afresh.
func TestSkippedFencingTokens(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		node busyNode
		want []uint64
	}{
		"no rival":     {busyNode{}, []uint64{0}},
		"a held key":   {busyNode{rise: 20, refusal: redlock.Others}, []uint64{0, 0, 0, 0, 0}},
		"a slow rival": {busyNode{rise: 1, refusal: redlock.Gone}, []uint64{0, 0, 2}},
		"a fast rival": {busyNode{rise: 20, refusal: redlock.Gone}, []uint64{0, 0, 4, 0, 16, 26}},
		"the limit": {
			busyNode{rise: 1 << 40, refusal: redlock.Gone},
			[]uint64{0, 0, 4, 0, 16, 64, 0, 256, 1024, 0, 4096, 16384, 0, 65536, 65536},
		},
	} {
		inBubble(t, func(t *testing.T) {
			fiveAttempts := redlock.WithRetry(redlock.Between(ms, ms).Times(5))
			l := lockOver(t, []redlock.Node{&c.node}, redlock.WithFencing(), fiveAttempts)
			for call := range 2 {
				c.node.skipped = nil
				if token, err := l.Acquire(t.Context(), "k", time.Second); err == nil {
					wantError(t, l.Release(t.Context(), "k", token))
				}
				if !slices.Equal(c.node.skipped, c.want) {
					t.Errorf("%s: call %d skips %v, want %v", name, call+1, c.node.skipped, c.want)
				}
			}
		})
	}
}

// TestNameOfAFenceKeyIsRefused: such a lock would look held forever. The suffix alone does no harm.
func TestNameOfAFenceKeyIsRefused(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := newLock(t, 1)
		for _, key := range []string{"app:job", "{app}:job", "}odd", "a{}b"} {
			_, err := l.Acquire(t.Context(), redlock.FenceKey(key), time.Second)
			wantError(t, err, redlock.ErrBadArgument)
		}
		for _, key := range []string{"app:job:fence", ":fence", "{app}:fences", "a{}b:fence"} {
			_, err := l.Acquire(t.Context(), key, time.Second)
			wantError(t, err)
		}
	})
}
