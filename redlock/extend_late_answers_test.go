package redlock_test

import (
	"context"
	"testing"
	"time"

	"driftlock/redlock"
)

// The deadline of a lock with a TTL of 10 s, and when its first renewal starts.
const (
	tenSecondDeadline = 9898 * ms
	tenSecondRenewal  = 10 * time.Second / 3
)

// TestLateQuorumRenews: answers after the node timeout count up to the deadline, and not after it.
func TestLateQuorumRenews(t *testing.T) {
	t.Parallel()
	const left = tenSecondDeadline - tenSecondRenewal
	for delay, kept := range map[time.Duration]bool{600 * ms: true, left - ms: true, left + ms: false} {
		for _, watched := range []bool{true, false} {
			inBubble(t, func(t *testing.T) {
				l, nodes := newLock(t, 3)
				token := acquire(t, l, 10*time.Second)
				nodes.set(slow(delay))
				nodes.set(func(n *fakeNode) { n.delay, n.err = 0, errDown }, 0)
				if watched {
					redlock.Watch(t.Context(), l, "k", token, 10*time.Second)
				} else {
					time.AfterFunc(tenSecondRenewal, func() { l.Extend(t.Context(), "k", token, 10*time.Second) })
				}
				time.Sleep(tenSecondDeadline + 2*ms)
				if token.Valid() != kept {
					t.Errorf("answers take %v, watched %v: valid %v", delay, watched, token.Valid())
				}
				nodes.set(func(n *fakeNode) {
					if token.ValidUntil().After(n.keys["k"].expires) {
						t.Errorf("answers take %v: the lock is valid for longer than its key", delay)
					}
				}, 1, 2)
			})
		}
	}
}

// TestLateAnswersCountFromFirstAttempt: a node may have executed the first attempt at once. The fresh attempt
// after the pooled quorum times out, and changes nothing.
func TestLateAnswersCountFromFirstAttempt(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 1)
		token := acquire(t, l, 10*time.Second)
		nodes.set(slow(3 * time.Second))
		began := time.Now()
		wantError(t, l.Extend(t.Context(), "k", token, 10*time.Second))
		took, valid := time.Since(began), token.ValidUntil().Sub(began)
		if took != 3*time.Second+500*ms || valid != tenSecondDeadline {
			t.Errorf("Extend took %v, and the lock is valid for %v from its start", took, valid)
		}
	})
}

// TestLateAnswersAfterError: once a call has failed, the old deadline stands.
func TestLateAnswersAfterError(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 1)
		token := acquire(t, l, 10*time.Second)
		deadline := token.ValidUntil()
		nodes.set(slow(time.Second))
		wantError(t, l.TryExtend(t.Context(), "k", token, time.Minute), redlock.ErrNoQuorum)
		if time.Sleep(2 * time.Second); !token.ValidUntil().Equal(deadline) {
			t.Errorf("the deadline moved by %v", token.ValidUntil().Sub(deadline))
		}
	})
}

// TestLateAnswersRespectProbation: a backfilled node's yes is no better for being pooled.
func TestLateAnswersRespectProbation(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		_, nodes, _, held := bareGrant(t)
		nodes.set(down, 0)
		nodes.set(flushed, 2)
		time.Sleep(10 * time.Second)
		wantError(t, context.Cause(held), redlock.ErrLockExpired)
	})
}

// TestRenewalBackoff: an outage that ends just before the deadline costs no lock, whatever the waiters' backoff.
func TestRenewalBackoff(t *testing.T) {
	t.Parallel()
	for _, watched := range []bool{true, false} {
		inBubble(t, func(t *testing.T) {
			l, nodes := newLock(t, 1, redlock.WithRetry(redlock.Between(7*time.Second, 10*time.Second)))
			token := acquire(t, l, 10*time.Second)
			nodes.set(down)
			if watched {
				redlock.Watch(t.Context(), l, "k", token, 10*time.Second)
			} else {
				go l.Extend(t.Context(), "k", token, 10*time.Second)
			}
			time.Sleep(tenSecondDeadline - 12*ms)
			attempts := nodes.count("extend k")
			nodes.set(healthy)
			if time.Sleep(time.Second); !token.Valid() || watched && attempts < 25 || attempts > 100 {
				t.Errorf("watched %v: valid %v after %d attempts", watched, token.Valid(), attempts)
			}
		})
	}
}

// TestExtendAfterOutage: an Extend that has waited for a quorum returns with a whole TTL.
func TestExtendAfterOutage(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 3)
		token := acquire(t, l, 10*time.Second)
		time.Sleep(time.Second)
		nodes.set(slow(2*ms), 0)
		nodes.set(down, 1, 2)
		time.AfterFunc(8*time.Second, func() { nodes.set(healthy, 1) })
		wantError(t, l.Extend(t.Context(), "k", token, 10*time.Second))
		if left := token.Remaining(); left < tenSecondDeadline-10*ms {
			t.Errorf("Extend returned with %v left", left)
		}
	})
}
