package redlock_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/redlock/memlock"
)

type tokens = map[string]redlock.Token

// numberedKeys returns n keys, in sorted order.
func numberedKeys(prefix string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf("%s/%04d", prefix, i))
	}
	return keys
}

func mustNotRun(t *testing.T) func(context.Context, tokens) error {
	return func(context.Context, tokens) error {
		t.Error("the work has run")
		return nil
	}
}

func TestDoAllTakesFewRoundTrips(t *testing.T) {
	t.Parallel()
	for keys, roundTrips := range map[int]time.Duration{0: 0, 1: 2, 100: 5, 1000: 26} {
		inBubble(t, func(t *testing.T) {
			nodes := newFakeNodes(1)
			nodes.set(slow(oneTrip))
			l := lockOver(t, []redlock.Node{redlock.AsRedis(nodes[0], oneTrip)})
			began, got := time.Now(), -1
			wantError(t, redlock.DoAll(t.Context(), l, numberedKeys("k", keys), longTTL, func(_ context.Context, held tokens) error {
				got = min(len(held), nodes.holding())
				return nil
			}))
			if took := time.Since(began) / oneTrip; got != keys || took > roundTrips || nodes.holding() > 0 {
				t.Errorf("it held %d of %d keys, took %d round trips, and left %d keys", got, keys, took, nodes.holding())
			}
		})
	}
}

// TestDoAllFailsWhole: each call has got "a", has given back "z", and has waited for "k" for several TTLs.
func TestDoAllFailsWhole(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		then func(*fakeNode)
		want []error
	}{
		"the context ends":      {healthy, []error{context.DeadlineExceeded, redlock.ErrLockAlreadyHeld}},
		"a smaller key is lost": {func(n *fakeNode) { delete(n.keys, "a") }, []error{redlock.ErrLockNotHeld}},
		"an outage":             {mute, []error{redlock.ErrNoQuorum}},
	} {
		inBubble(t, func(t *testing.T) {
			l, nodes := newLock(t, 1)
			nodes.set(taken)
			time.AfterFunc(3*longTTL+time.Second, func() {
				if nodes.holding() != 1 || nodes.count("release z") != 1 {
					t.Errorf("%s: it waits with %d keys", name, nodes.holding())
				}
				nodes.set(c.then)
			})
			ctx, cancel := context.WithTimeout(t.Context(), 5*longTTL)
			defer cancel()
			wantError(t, redlock.DoAll(ctx, l, []string{"z", "k", "a"}, longTTL, mustNotRun(t)), c.want...)
			if nodes.holding() > 0 {
				t.Errorf("%s: a key is left", name)
			}
		})
	}
}

func TestDoAllKeepsOtherKeysAfterLoss(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l := memlock.New()
		defer l.Close()
		err := redlock.DoAll(t.Context(), l, []string{"a", "b", "c"}, longTTL, func(ctx context.Context, held tokens) error {
			l.Lose("b")
			wantError(t, context.Cause(ctx), redlock.ErrLockNotHeld)
			time.Sleep(2 * longTTL)
			if !held["a"].Valid() || !held["c"].Valid() {
				t.Error("the other keys were not renewed")
			}
			return errDown
		})
		wantError(t, err, errDown, redlock.ErrLockNotHeld)
	})
}

func TestDoAllReleasesAfterPanic(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 3)
		defer func() {
			if p := recover(); p != errDown || nodes.holding() > 0 {
				t.Errorf("the panic is %v, and %d keys are left", p, nodes.holding())
			}
		}()
		redlock.DoAll(t.Context(), l, numberedKeys("k", 5), longTTL, func(_ context.Context, held tokens) error {
			clear(held)
			panic(errDown)
		})
	})
}

func TestDoAllRefusesBadArguments(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 1)
		ctx, keys := t.Context(), []string{"b", "a"}
		wantError(t, redlock.DoAll(ctx, nil, keys, longTTL, mustNotRun(t)), redlock.ErrBadArgument)
		wantError(t, redlock.DoAll(ctx, l, keys, longTTL, nil), redlock.ErrBadArgument)
		wantError(t, redlock.DoAll(ctx, l, keys, 0, mustNotRun(t)), redlock.ErrBadArgument)
		wantError(t, redlock.DoAll(ctx, l, []string{"a", ""}, longTTL, mustNotRun(t)), redlock.ErrBadArgument)
		if len(nodes[0].log) > 0 || keys[0] != "b" {
			t.Errorf("the server got %v, and the caller's keys are %v", nodes[0].log, keys)
		}
	})
}

func TestCallInsideDoAllThatWaitsForItselfSaysSo(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := newLock(t, 1, redlock.WithRetry(redlock.NoRetry()))
		err := redlock.DoAll(t.Context(), l, []string{"b", "c"}, longTTL, func(ctx context.Context, _ tokens) error {
			return redlock.DoAll(ctx, l, []string{"a", "c"}, longTTL, mustNotRun(t))
		})
		if !strings.Contains(fmt.Sprint(err), "not reentrant") {
			t.Error(err)
		}
	})
}

// TestDoAllDoesNotOvertakeEarlierCall: new jobs come so often that one asks for "k" right behind its release.
func TestDoAllDoesNotOvertakeEarlierCall(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 1)
		nodes.set(slow(10 * ms))
		holder := acquire(t, l, longTTL)
		var calls sync.WaitGroup
		var finished atomic.Int64
		calls.Go(func() {
			wantError(t, redlock.Do(t.Context(), l, "k", longTTL, func(context.Context, redlock.Token) error {
				if n := finished.Load(); n > 0 {
					t.Errorf("%d later jobs got the key first", n)
				}
				return nil
			}))
		})
		time.Sleep(time.Second)
		time.AfterFunc(100*ms, func() { wantError(t, l.Release(t.Context(), "k", holder)) })
		for _, own := range numberedKeys("a", 100) {
			calls.Go(func() {
				wantError(t, redlock.DoAll(t.Context(), l, []string{own, "k"}, longTTL, func(context.Context, tokens) error {
					finished.Add(1)
					return nil
				}))
			})
			time.Sleep(7 * ms)
		}
		calls.Wait()
	})
}

// TestDoAllUnderContentionSendsLinearly: every second key is taken, and they become free one by one.
func TestDoAllUnderContentionSendsLinearly(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 1, redlock.WithRetry(redlock.Between(2*time.Second, 2*time.Second)))
		keys := numberedKeys("k", 200)
		for i := 0; i < len(keys); i += 2 {
			nodes[0].keys[keys[i]] = fakeKey{"somebody else", time.Now().Add(time.Duration(i) * time.Second)}
		}
		wantError(t, redlock.DoAll(t.Context(), l, keys, time.Hour, func(context.Context, tokens) error { return nil }))
		if requests := len(nodes[0].log); requests > 10*len(keys) {
			t.Errorf("%d requests for %d keys", requests, len(keys))
		}
	})
}

// TestDoAllFinishesUnderOverload: together the jobs want several times as many keys as the lock can renew.
func TestDoAllFinishesUnderOverload(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := smallLock(t)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
		defer cancel()
		crowd(100, func(job string) {
			wantError(t, redlock.DoAll(ctx, l, numberedKeys(job, 20), 10*time.Second, func(context.Context, tokens) error {
				time.Sleep(5 * time.Second)
				return nil
			}))
		})
	})
}
