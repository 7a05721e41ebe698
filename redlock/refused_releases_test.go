package redlock_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"driftlock/redlock"
)

// A refusingNode answers every release of the key "k" with an error.
type refusingNode struct{ *fakeNode }

func (n refusingNode) Do(reqs []*redlock.Request, replies []redlock.Reply) {
	n.fakeNode.Do(reqs, replies)
	for i, r := range reqs {
		if r.Op == redlock.OpRelease && r.Key == "k" {
			replies[i] = redlock.Reply{Err: errors.New("NOPERM")}
		}
	}
}

// TestRefusedReleasesKeepBackoff: other traffic does not multiply them, whether the error concerns one key
// or all.
func TestRefusedReleasesKeepBackoff(t *testing.T) {
	t.Parallel()
	for _, allKeys := range []bool{false, true} {
		inBubble(t, func(t *testing.T) {
			nodes := newFakeNodes(1)
			l := lockOver(t, []redlock.Node{refusingNode{nodes[0]}})
			token := acquire(t, l, time.Hour)
			if allKeys {
				nodes.set(down)
			}
			wantError(t, l.Release(t.Context(), "k", token), redlock.ErrReleaseUnknown)
			for i := range 1000 {
				l.TryAcquire(t.Context(), fmt.Sprint(i), time.Second)
				time.Sleep(10 * ms)
			}
			if n := nodes.count("release k"); n < 5 || n > 12 {
				t.Errorf("all keys %v: %d releases in 10 s, want about 10", allKeys, n)
			}
		})
	}
}

// TestRefusedReleaseFollowsRecovery: it does not wait for its backoff once the node executes something.
func TestRefusedReleaseFollowsRecovery(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 1)
		token := acquire(t, l, time.Hour)
		nodes.set(down)
		wantError(t, l.Release(t.Context(), "k", token), redlock.ErrReleaseUnknown)
		time.Sleep(15 * time.Second)
		nodes.set(healthy)
		wantError(t, redlock.Do(t.Context(), l, "other", time.Hour, noWork))
		if time.Sleep(ms); nodes.holding() > 0 {
			t.Error("the node still has the key")
		}
	})
}
