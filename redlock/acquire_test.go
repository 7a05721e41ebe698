package redlock_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/redlock/memlock"
)

// TestAnswers gives five nodes every combination of answers, in every order. Only the counts
// decide what a call returns.
func TestAnswers(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		for combination := range 4 * 4 * 4 * 4 * 4 {
			if combination%5 > 0 && os.Getenv("DRIFTLOCK_LONG") == "" { // the others are mostly these in another order
				continue
			}
			var done, gone, others, failed int
			answer := func(nodes fakeNodes) {
				done, gone, others, failed = 0, 0, 0, 0
				for i, c := 0, combination; i < 5; i, c = i+1, c/4 {
					kind := [...]struct {
						count  *int
						status redlock.Status
						err    error
					}{{&done, redlock.Done, nil}, {&gone, redlock.Gone, nil}, {&others, redlock.Others, nil}, {&failed, 0, errDown}}[c%4]
					*kind.count++
					nodes.set(func(n *fakeNode) { n.status, n.err, n.delay = kind.status, kind.err, time.Duration(i)*ms }, i)
				}
			}

			l, nodes := newLock(t, 5)
			answer(nodes)
			_, err := l.TryAcquire(t.Context(), "k", 10*time.Second)
			switch {
			case gone > 0: // only with fencing
			case done >= 3:
				wantError(t, err)
			case done+others >= 3:
				wantError(t, err, redlock.ErrLockAlreadyHeld)
			default:
				wantError(t, err, redlock.ErrNoQuorum, errDown)
			}
			if released := nodes.count("release k") > 0; released != (err != nil) {
				t.Errorf("the keys were released: %v, after error %v", released, err)
			}

			l, nodes = newLock(t, 5)
			token := acquire(t, l, 10*time.Second)
			answer(nodes)
			remaining := 19_798 * ms
			err = l.TryExtend(t.Context(), "k", token, 20*time.Second)
			switch {
			case done >= 3:
				wantError(t, err)
			case gone+others >= 3:
				wantError(t, err, redlock.ErrLockNotHeld)
				remaining = 0
			default:
				wantError(t, err, redlock.ErrNoQuorum, errDown)
				remaining = 9_898 * ms // the old deadline stands
			}
			if got := token.Remaining(); got > remaining || got < remaining-5*ms {
				t.Errorf("the lock is valid for %v after an extend, want %v", got, remaining)
			}

			l, nodes = newLock(t, 5)
			token = acquire(t, l, 10*time.Second)
			answer(nodes)
			err = l.Release(t.Context(), "k", token)
			switch {
			case done >= 3:
				wantError(t, err)
			case gone+others >= 3:
				wantError(t, err, redlock.ErrLockNotHeld)
			default:
				wantError(t, err, redlock.ErrReleaseUnknown, errDown)
			}
			// Nobody knows what a second release would have found without the first.
			if err = l.Release(t.Context(), "k", token); done < 3 && !errors.Is(err, redlock.ErrReleaseUnknown) {
				t.Errorf("second release: %v", err)
			}

			if t.Failed() {
				t.Fatalf("the answers were %d done, %d gone, %d others, %d failed", done, gone, others, failed)
			}
		}
	})
}

func TestQuorum(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		for n, quorum := range map[int]int{1: 1, 2: 2, 3: 2, 4: 3, 5: 3, 64: 33} {
			l, nodes := newLock(t, n)
			for i := range n - quorum {
				nodes.set(taken, i)
			}
			acquire(t, l, time.Minute)

			l, nodes = newLock(t, n)
			for i := range n - quorum + 1 {
				nodes.set(taken, i)
			}
			if _, err := l.TryAcquire(t.Context(), "k", time.Minute); !errors.Is(err, redlock.ErrLockAlreadyHeld) {
				t.Errorf("%d of %d nodes are enough: %v", quorum-1, n, err)
			}
		}
	})
}

// TestDeadline: a lock with the TTL T is valid for T - elapsed - T·f - b, to the nanosecond.
func TestDeadline(t *testing.T) {
	t.Parallel()
	factor, buffer := redlock.WithClockDriftFactor, redlock.WithClockDriftBuffer
	for _, c := range []struct {
		ttl, elapsed time.Duration
		opts         []redlock.Option
		want         time.Duration
	}{
		{30 * time.Second, 500 * ms, nil, 29_198 * ms},
		{10 * time.Second, 0, []redlock.Option{factor(0.5)}, 4_998 * ms},
		{5_900 * time.Microsecond, 0, []redlock.Option{buffer(0)}, 4_950 * time.Microsecond}, // a key gets whole milliseconds
		{3 * ms, 0, []redlock.Option{factor(1e-10), buffer(0)}, 3*ms - 1},                    // f and T·f are rounded up
		{365 * 24 * time.Hour, 0, nil, 365*24*time.Hour/100*99 - 2*ms},
	} {
		inBubble(t, func(t *testing.T) {
			l, nodes := newLock(t, 3, append(c.opts, redlock.WithNodeTimeout(time.Second))...)
			nodes.set(slow(c.elapsed))
			token := acquire(t, l, c.ttl)
			if got := token.Remaining(); got != c.want || !token.ValidUntil().Equal(time.Now().Add(got)) {
				t.Errorf("TTL %v: valid for %v until %v, want %v", c.ttl, got, token.ValidUntil(), c.want)
			}
			time.Sleep(c.want - 1)
			before := token.Valid()
			time.Sleep(time.Nanosecond)
			if !before || token.Valid() {
				t.Errorf("TTL %v: valid before the deadline: %v, at the deadline: %v", c.ttl, before, token.Valid())
			}
		})
	}
}

// TestShortestTTL: the error of a TTL that is too short names the shortest one that works.
func TestShortestTTL(t *testing.T) {
	t.Parallel()
	for _, factor := range []float64{0, 1e-9, 0.01, 0.333333333, 0.999} {
		for _, buffer := range []time.Duration{0, 1, 2 * ms, 12345678} {
			for _, validity := range []time.Duration{0, ms + 1, time.Minute} {
				l := memlock.New(redlock.WithClockDriftFactor(factor), redlock.WithClockDriftBuffer(buffer), redlock.WithMinValidity(validity))
				_, err := l.TryAcquire(t.Context(), "k", 0)
				wantError(t, err, redlock.ErrBadArgument)
				_, text, _ := strings.Cut(err.Error(), "use at least ")
				least, _ := time.ParseDuration(text)
				_, tooShort := l.TryAcquire(t.Context(), "k", least-ms)
				_, enough := l.TryAcquire(t.Context(), "k", least)
				if !errors.Is(tooShort, redlock.ErrBadArgument) || errors.Is(enough, redlock.ErrBadArgument) {
					t.Errorf("factor %v, buffer %v, validity %v: %v; with 1ms less: %v, with this TTL: %v", factor, buffer, validity, err, tooShort, enough)
				}
			}
		}
	}
}

// TestNoKeyIsLeft: an Acquire that fails, for whatever reason, leaves no key on any node.
func TestNoKeyIsLeft(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		spoil func(nodes fakeNodes)
		want  error
	}{
		"held":         {func(nodes fakeNodes) { nodes.set(taken, 0, 1, 2) }, redlock.ErrLockAlreadyHeld},
		"late answers": {func(nodes fakeNodes) { nodes.set(slow(12*time.Second), 2, 3, 4) }, redlock.ErrValidityExpired},
		"lost answers": {func(nodes fakeNodes) { nodes.set(mute, 2, 3, 4) }, redlock.ErrNoQuorum},
		"hung nodes":   {func(nodes fakeNodes) { nodes.set(slow(time.Minute), 2, 3, 4) }, redlock.ErrNoQuorum},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				l, nodes := newLock(t, 5, redlock.WithNodeTimeout(15*time.Second), redlock.WithClockDriftFactor(0.999))
				c.spoil(nodes)
				_, err := l.TryAcquire(t.Context(), "k", 3*time.Hour) // trusted for 10.8 s
				wantError(t, err, c.want)
				nodes.set(healthy)
				time.Sleep(2 * time.Minute)
				if n := nodes.holding(); n > 0 {
					t.Errorf("%d nodes have a key", n)
				}
			})
		})
	}
}

// TestCancel: when its context ends, Acquire returns within the node timeout and leaves no key.
func TestCancel(t *testing.T) {
	t.Parallel()
	why := errors.New("enough")
	for _, after := range []time.Duration{0, 1, 5 * ms, 20 * ms, 49 * ms} {
		inBubble(t, func(t *testing.T) {
			l, nodes := newLock(t, 5)
			nodes.set(slow(20 * ms))
			nodes.set(slow(time.Minute), 0, 1, 2)
			ctx, cancel := context.WithCancelCause(t.Context())
			if after == 0 {
				cancel(why)
			}
			time.AfterFunc(after, func() { cancel(why) })
			began := time.Now()
			_, err := l.Acquire(ctx, "k", time.Second)
			wantError(t, err, context.Canceled, why) // not ErrNoQuorum, as the nodes had no time to answer
			if took := time.Since(began); took < after || took > after+50*ms || after == 0 && took > 0 {
				t.Errorf("the context ended after %v, and Acquire after %v", after, took)
			}
			time.Sleep(500 * ms)
			if nodes.holding() > 0 || after == 0 && nodes.count("acquire k") > 0 {
				t.Errorf("cancelled after %v: %d nodes have a key, %d were asked", after, nodes.holding(), nodes.count("acquire k"))
			}
		})
	}
}

// TestWaitInVain: the error of a wait that timed out also says that somebody else had the lock.
func TestWaitInVain(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 5)
		nodes.set(taken)
		ctx, cancel := clock.WithTimeout(t.Context(), l.Clock(), 10*time.Second)
		defer cancel()
		began := time.Now()
		_, err := l.Acquire(ctx, "k", time.Second)
		wantError(t, err, context.DeadlineExceeded, redlock.ErrLockAlreadyHeld)
		if took := time.Since(began); took != 10*time.Second {
			t.Errorf("took %v", took)
		}
	})
}

// TestFencing: each holder gets a higher fence number than all before it, whichever two of the
// five nodes are down.
func TestFencing(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		_, nodes := newLock(t, 5)
		locks := []*redlock.DistributedLock{nodes.lock(t, redlock.WithFencing()), nodes.lock(t, redlock.WithFencing())}
		last, random := uint64(0), rand.New(rand.NewPCG(1, 2))
		for i := range 1000 {
			nodes.set(healthy)
			nodes.set(down, random.Perm(5)[:2]...)
			l := locks[random.IntN(2)]
			token := acquire(t, l, time.Second)
			n, ok := token.Fence()
			if !ok || n <= last {
				t.Fatalf("holder %d has fence number %d, and the one before had %d", i, n, last)
			}
			last = n
			if random.IntN(2) == 0 {
				l.Release(t.Context(), "k", token)
			}
			time.Sleep(time.Minute) // the keys expire
		}
	})
}

// TestFencedTryAcquireOfFreeKey: a new process does not know the highest token yet, and one server has a
// leftover key. Whichever server answers last, the key is free.
func TestFencedTryAcquireOfFreeKey(t *testing.T) {
	t.Parallel()
	for last := range 3 {
		inBubble(t, func(t *testing.T) {
			l, nodes := newLock(t, 3, redlock.WithFencing())
			nodes.set(func(n *fakeNode) { n.fences["k"] = 7 })
			nodes.set(taken, 0)
			nodes.set(slow(20*ms), last)
			if fence, _ := acquire(t, l, 10*time.Second).Fence(); fence != 8 {
				t.Errorf("fencing token %d, want 8", fence)
			}
		})
	}
}
