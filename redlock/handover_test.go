package redlock_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"driftlock/redlock"
)

func (f fakeNodes) reversed() fakeNodes {
	r := slices.Clone(f)
	slices.Reverse(r)
	return r
}

// TestExtendThroughAnotherLock: the deadline moves only if a quorum of the granting lock keeps the key.
func TestExtendThroughAnotherLock(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		granting, extending, down int // how many servers each lock has, and how many of them are down
		want                      []error
	}{
		{3, 1, 0, []error{redlock.ErrBadArgument}},
		{5, 2, 0, []error{redlock.ErrBadArgument}},
		{5, 3, 1, []error{redlock.ErrNoQuorum}},
		{5, 3, 0, nil},
		{3, 3, 1, nil},
		{3, 5, 1, []error{redlock.ErrNoQuorum}},
		{1, 1, 0, nil},
	} {
		for _, parsed := range []bool{false, true} {
			inBubble(t, func(t *testing.T) {
				_, nodes := newLock(t, 5)
				granting, other := nodes[:c.granting].lock(t), nodes[:c.extending].reversed().lock(t)
				token := acquire(t, granting, 10*time.Second)
				if parsed { // its first extend tells the quorum
					token, _ = redlock.ParseToken(token.String())
					wantError(t, granting.TryExtend(t.Context(), "k", token, 10*time.Second))
				}
				nodes[:c.down].set(down)
				nodes[c.granting:].set(hang)
				wantError(t, other.TryExtend(t.Context(), "k", token, time.Minute), c.want...)
				if moved := token.Remaining() > 10*time.Second; moved != (c.want == nil) || !token.Valid() {
					t.Errorf("%+v, parsed %v: the token is valid for %v", c, parsed, token.Remaining())
				}
			})
		}
	}
}

// TestParsedTokenAfterWrongLock: an extend that failed does not bind the token to that lock's quorum.
func TestParsedTokenAfterWrongLock(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := newLock(t, 1)
		wrong, nodes := newLock(t, 3)
		nodes.set(down)
		token, _ := redlock.ParseToken(acquire(t, l, time.Minute).String())
		wantError(t, wrong.TryExtend(t.Context(), "k", token, time.Minute), redlock.ErrNoQuorum)
		wantError(t, l.TryExtend(t.Context(), "k", token, time.Minute))
	})
}

func TestReleaseThroughAnotherLock(t *testing.T) {
	t.Parallel()
	for servers := 1; servers <= 5; servers++ {
		inBubble(t, func(t *testing.T) {
			l, nodes := newLock(t, 5)
			token := acquire(t, l, time.Minute)
			wantError(t, nodes[:servers].reversed().lock(t).Release(t.Context(), "k", token))
			if token.Valid() || nodes.holding() != 5-servers {
				t.Errorf("through %d servers: valid %v, %d keys left", servers, token.Valid(), nodes.holding())
			}
		})
	}
}

// TestWatchThroughAnotherLock: a lock that nodes 0 and 1 granted is renewed through one that numbers them
// 2 and 1. It is kept, gets its backfill, and hides no loss.
func TestWatchThroughAnotherLock(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		flushed, down []int
		want          []error
	}{
		"the competitor stays":           {nil, nil, nil},
		"a failure after the backfill":   {[]int{2}, []int{0}, nil},
		"a loss before the backfill":     {[]int{1, 2}, nil, []error{redlock.ErrLockNotHeld}},
		"a loss where the orders differ": {[]int{0, 2}, nil, []error{redlock.ErrLockNotHeld}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				l, nodes := newLock(t, 3)
				nodes.set(taken, 2)
				token, other := acquire(t, l, 10*time.Second), nodes.reversed().lock(t)
				wantError(t, other.TryExtend(t.Context(), "k", token, 10*time.Second))
				held, stop := redlock.Watch(t.Context(), other, "k", token, 10*time.Second)
				defer stop()
				for _, i := range c.flushed {
					nodes.set(flushed, i)
				}
				time.Sleep(time.Second)
				for _, i := range c.down {
					nodes.set(down, i)
				}
				time.Sleep(time.Minute)
				wantError(t, context.Cause(held), c.want...)
			})
		})
	}
}

// TestLossThroughAnotherLock: a token is lost only if the lock that granted it has no quorum left.
func TestLossThroughAnotherLock(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		granting, extending, taken int // how many servers each lock has, and on how many a rival has the key
		want                       error
	}{
		{5, 3, 1, redlock.ErrNoQuorum},
		{5, 3, 2, redlock.ErrNoQuorum},
		{5, 3, 3, redlock.ErrLockNotHeld},
		{3, 5, 1, redlock.ErrNoQuorum},
		{3, 5, 2, redlock.ErrLockNotHeld},
	} {
		inBubble(t, func(t *testing.T) {
			nodes := newFakeNodes(5)
			token := acquire(t, nodes[:c.granting].lock(t), 10*time.Second)
			nodes[:c.taken].set(taken)
			wantError(t, nodes[:c.extending].lock(t).Extend(t.Context(), "k", token, time.Minute), c.want)
			if left := token.Remaining(); left > 10*time.Second || (left > 0) != (c.want == redlock.ErrNoQuorum) {
				t.Errorf("%+v: the token is valid for %v", c, left)
			}
		})
	}
}

// TestWatchThroughTooFewServers: the watch ends, at once unless a wrapper hides the lock, and the keys stay.
func TestWatchThroughTooFewServers(t *testing.T) {
	t.Parallel()
	for _, wrapped := range []bool{false, true} {
		inBubble(t, func(t *testing.T) {
			l, nodes := newLock(t, 3)
			token, one := acquire(t, l, 10*time.Second), redlock.Locker(nodes[:1].lock(t))
			if wrapped {
				one = struct{ redlock.Locker }{one}
			}
			held, stop := redlock.Watch(t.Context(), one, "k", token, 10*time.Second)
			defer stop()
			atOnce := held.Err() != nil
			time.Sleep(9 * time.Second)
			wantError(t, context.Cause(held), redlock.ErrBadArgument)
			if atOnce == wrapped || !token.Valid() || nodes.holding() != 3 {
				t.Errorf("wrapped %v: ended at once %v, valid %v, %d keys", wrapped, atOnce, token.Valid(), nodes.holding())
			}
		})
	}
}

// TestWatchThroughBareQuorum: that lock could not outvote a server on probation, so there is no backfill. If a wrapper
// hides it, there is one, and the granting lock ends the probation.
func TestWatchThroughBareQuorum(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		wrapped, closed bool // closed: the granting lock, after the backfill
		flushed         []int
		want            []error
	}{
		"the granting lock is closed": {false, true, []int{2}, nil},
		"wrapped":                     {true, false, []int{2}, nil},
		"a loss before the backfill":  {true, false, []int{0, 2}, []error{redlock.ErrLockNotHeld}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				l, nodes := newLock(t, 3)
				nodes.set(taken, 2)
				two := redlock.Locker(nodes[:2].lock(t))
				if c.wrapped {
					two = struct{ redlock.Locker }{two}
				}
				held, stop := redlock.Watch(t.Context(), two, "k", acquire(t, l, 10*time.Second), 10*time.Second)
				defer stop()
				nodes.set(flushed, c.flushed...)
				if time.Sleep(time.Second); c.closed {
					l.Close()
				}
				time.Sleep(time.Minute)
				wantError(t, context.Cause(held), c.want...)
			})
		})
	}
}
