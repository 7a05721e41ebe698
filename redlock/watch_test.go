package redlock_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/redlock"

	"github.com/jonboulle/clockwork"
	"pgregory.net/rapid"
)

// A shiftedClock is ahead of real time. If that changes, the clock jumps, as after a pause of the
// whole process.
type shiftedClock struct {
	clockwork.Clock
	ahead atomic.Int64
}

func newShiftedClock(ahead time.Duration) *shiftedClock {
	c := &shiftedClock{Clock: clockwork.NewRealClock()}
	c.ahead.Store(int64(ahead))
	return c
}

func (c *shiftedClock) Now() time.Time { return c.Clock.Now().Add(time.Duration(c.ahead.Load())) }

// TestWatchRenews: a watch extends the lock every third of its TTL, until it is stopped.
func TestWatchRenews(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 5)
		nodes.set(slow(10 * ms))
		token := acquire(t, l, 30*time.Second)
		held, stop := redlock.Watch(t.Context(), l, "k", token, 30*time.Second)
		time.Sleep(time.Hour)
		if n := nodes.count("extend k") / 5; held.Err() != nil || token.Remaining() < 19*time.Second || n < 358 || n > 360 {
			t.Errorf("after an hour: %v, valid for %v, %d extensions", context.Cause(held), token.Remaining(), n)
		}
		stop()
		stop()
		wantError(t, context.Cause(held), context.Canceled)
		n := nodes.count("extend k")
		time.Sleep(15 * time.Second)
		if !token.Valid() || nodes.count("extend k") > n || nodes.count("release k") > 0 {
			t.Error("stop must end the renewals and leave the lock alone")
		}
	})
}

// A lateClock has timers that fire late, as real ones do.
type lateClock struct {
	clockwork.Clock
	by time.Duration
}

type lateTimer struct {
	clockwork.Timer
	by time.Duration
}

func (c lateClock) AfterFunc(d time.Duration, f func()) clockwork.Timer {
	return lateTimer{c.Clock.AfterFunc(d+c.by, f), c.by}
}

func (t lateTimer) Reset(d time.Duration) bool { return t.Timer.Reset(d + t.by) }

// lossInOutage returns why a watch ends whose server is down. Meanwhile runs while the watch does.
func lossInOutage(t *testing.T, ttl time.Duration, meanwhile func(), options ...redlock.Option) (cause string) {
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 1, options...)
		held, stop := redlock.Watch(t.Context(), l, "k", acquire(t, l, ttl), ttl)
		defer stop()
		nodes.set(down)
		meanwhile()
		<-held.Done()
		cause = context.Cause(held).Error()
	})
	return cause
}

// TestOutageIsNoPause: the last backoffs end at the deadline or just before it, and a real timer is always a little late.
func TestOutageIsNoPause(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		ttl := time.Duration(rapid.IntRange(200, 3000).Draw(rt, "TTL in ms")) * ms
		late := lateClock{clockwork.NewRealClock(), time.Duration(rapid.IntRange(1, 20).Draw(rt, "late by ms")) * ms}
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 1))
		cause := lossInOutage(t, ttl, func() {}, redlock.WithClock(late), redlock.WithRand(random.Uint64))
		if strings.Contains(cause, "paused") || !strings.Contains(cause, "refused") {
			rt.Fatal(cause)
		}
	})
}

// TestPauseAfterAFailedRenewalIsNamed: the outage might have ended in time, had the process not been paused.
func TestPauseAfterAFailedRenewalIsNamed(t *testing.T) {
	t.Parallel()
	c := newShiftedClock(0)
	pause := func() {
		time.Sleep(4 * time.Second)
		synctest.Wait()
		c.ahead.Store(int64(time.Minute))
	}
	cause := lossInOutage(t, 10*time.Second, pause, redlock.WithClock(c))
	if !strings.Contains(cause, "paused") || !strings.Contains(cause, "refused") {
		t.Error(cause)
	}
}

// TestWatchNoticesLoss: whatever goes wrong, the holder's context ends in time and its cause
// says why.
func TestWatchNoticesLoss(t *testing.T) {
	t.Parallel()
	const deadline = 29_698 * ms
	for name, c := range map[string]struct {
		spoil func(fakeNodes, *shiftedClock) // after 5 s
		want  error
		ends  time.Duration
		texts []string
	}{
		"nodes down":    {func(n fakeNodes, _ *shiftedClock) { n.set(down, 0, 1, 2) }, redlock.ErrLockExpired, deadline, []string{"node0: connection refused", "node2: connection refused"}},
		"nodes hang":    {func(n fakeNodes, _ *shiftedClock) { n.set(hang, 0, 1, 2) }, redlock.ErrLockExpired, deadline, []string{"node0: no answer"}},
		"nodes flushed": {func(n fakeNodes, _ *shiftedClock) { n.set(flushed, 0, 1, 2) }, redlock.ErrLockNotHeld, 10 * time.Second, []string{"3 have no such key"}},
		"taken":         {func(n fakeNodes, _ *shiftedClock) { n.set(taken, 0, 1, 2) }, redlock.ErrLockNotHeld, 10 * time.Second, []string{"3 hold another's key"}},
		"process paused": {func(_ fakeNodes, c *shiftedClock) { c.ahead.Store(int64(time.Minute)) }, redlock.ErrLockExpired, 10 * time.Second,
			[]string{"a renewal due 1m0s ago did not run", "was paused"}},
		"paused during a renewal": {func(n fakeNodes, c *shiftedClock) {
			n.set(slow(10 * ms))
			time.AfterFunc(5*time.Second+5*ms, func() { c.ahead.Store(int64(time.Minute)) })
		}, redlock.ErrLockExpired, 10*time.Second + 10*ms, nil},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				events, clock := make(chan redlock.Event, 100), newShiftedClock(0)
				l, nodes := newLock(t, 5, redlock.WithClock(clock), redlock.WithObserver(observer(func(e redlock.Event) {
					if e.Kind == redlock.Lost {
						events <- e
					}
				})))
				began := time.Now()
				token := acquire(t, l, 30*time.Second)
				held, stop := redlock.Watch(t.Context(), l, "k", token, 30*time.Second)
				defer stop()
				time.AfterFunc(5*time.Second, func() { c.spoil(nodes, clock) })
				<-held.Done()
				if took := time.Since(began); took > c.ends || took < c.ends-time.Second {
					t.Errorf("the context ended after %v, want %v", took, c.ends)
				}
				cause := context.Cause(held)
				wantError(t, cause, c.want)
				for _, text := range c.texts {
					if !strings.Contains(cause.Error(), text) {
						t.Errorf("the cause does not say %q: %v", text, cause)
					}
				}
				time.Sleep(2 * time.Minute)
				nodes.set(healthy)
				if e := <-events; e.Err != cause || len(events) > 0 {
					t.Errorf("observed %v and %d more, want one loss", e.Err, len(events))
				}
				if err := l.TryExtend(t.Context(), "k", token, time.Hour); token.Valid() || err == nil {
					t.Errorf("the lost lock came back: valid %v, %v", token.Valid(), err)
				}
			})
		})
	}
}

// TestWatchEndsWithLock: Release and Close end the holder's context too.
func TestWatchEndsWithLock(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := newLock(t, 3)
		token := acquire(t, l, 30*time.Second)
		held, _ := redlock.Watch(t.Context(), l, "k", token, 30*time.Second)
		wantError(t, l.Release(t.Context(), "k", token))
		wantError(t, context.Cause(held), redlock.ErrLockNotHeld)

		held, _ = redlock.Watch(t.Context(), l, "k", acquire(t, l, 30*time.Second), 30*time.Second)
		l.Close()
		<-held.Done()
		wantError(t, context.Cause(held), redlock.ErrClosed)
	})
}

// TestWatchRetries: a watch tries again until the deadline, whatever the lock's retry policy.
func TestWatchRetries(t *testing.T) {
	t.Parallel()
	for _, policy := range []redlock.RetryPolicy{redlock.NoRetry(), redlock.Backoff(10*ms, time.Second)} {
		inBubble(t, func(t *testing.T) {
			l, nodes := newLock(t, 5, redlock.WithRetry(policy))
			held, stop := redlock.Watch(t.Context(), l, "k", acquire(t, l, 30*time.Second), 30*time.Second)
			defer stop()
			time.Sleep(9 * time.Second)
			nodes.set(down)
			time.Sleep(19 * time.Second)
			nodes.set(healthy)
			time.Sleep(time.Minute)
			wantError(t, context.Cause(held))
		})
	}
}

// TestMaxHold: the limit counts from the acquire. The holder still has the lock afterwards, to
// release it.
func TestMaxHold(t *testing.T) {
	t.Parallel()
	for _, limit := range []time.Duration{100 * ms, time.Minute, time.Hour} {
		inBubble(t, func(t *testing.T) {
			l, _ := newLock(t, 3, redlock.WithMaxHold(limit))
			token := acquire(t, l, 30*time.Second)
			began := time.Now()
			time.Sleep(50 * ms)
			held, stop := redlock.Watch(t.Context(), l, "k", token, 30*time.Second)
			defer stop()
			<-held.Done()
			if took := time.Since(began); took != limit {
				t.Errorf("held for %v, want %v", took, limit)
			}
			wantError(t, context.Cause(held), redlock.ErrMaxHold)
			held, _ = redlock.Watch(t.Context(), l, "k", token, 30*time.Second)
			wantError(t, context.Cause(held), redlock.ErrMaxHold)
			wantError(t, l.Release(t.Context(), "k", token))
		})
	}
}

func TestDo(t *testing.T) {
	t.Parallel()
	errWork := errors.New("the work failed")
	for name, c := range map[string]struct {
		work func(held context.Context, nodes fakeNodes) error
		want []error
	}{
		"long work":  {func(context.Context, fakeNodes) error { time.Sleep(time.Hour); return nil }, nil},
		"work fails": {func(context.Context, fakeNodes) error { return errWork }, []error{errWork}},
		"lost": {func(held context.Context, nodes fakeNodes) error {
			nodes.set(flushed)
			<-held.Done()
			return errors.Join(errWork, held.Err())
		}, []error{redlock.ErrLockNotHeld, errWork, context.Canceled}},
		"lost unnoticed":    {func(_ context.Context, nodes fakeNodes) error { nodes.set(flushed); return nil }, []error{redlock.ErrLockNotHeld}},
		"outage at the end": {func(_ context.Context, nodes fakeNodes) error { nodes.set(down); return nil }, nil},
		"panic":             {func(context.Context, fakeNodes) error { panic(errWork) }, []error{errWork}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				l, nodes := newLock(t, 3)
				var held context.Context
				var token redlock.Token
				err := func() (err error) {
					defer func() {
						if p := recover(); p != nil {
							err = p.(error)
						}
					}()
					return redlock.Do(t.Context(), l, "k", 10*time.Second, func(ctx context.Context, got redlock.Token) error {
						held, token = ctx, got
						return c.work(ctx, nodes)
					})
				}()
				wantError(t, err, c.want...)
				if token.Valid() || held.Err() == nil || nodes.count("release k") == 0 {
					t.Errorf("afterwards: valid %v, context %v, %d releases", token.Valid(), held.Err(), nodes.count("release k"))
				}
			})
		})
	}
}

type observer func(redlock.Event)

func (f observer) Observe(_ context.Context, e redlock.Event) { f(e) }

// TestFailuresAreObservedOnce: observers get each failure of a node once, whether it comes before
// the quorum has answered, when the caller has what it needs, or long after it has given up.
func TestFailuresAreObservedOnce(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{ms, 5 * ms, 20 * ms, time.Minute} { // of the nodes that fail
		for _, patience := range []time.Duration{time.Hour, 2 * ms} {
			inBubble(t, func(t *testing.T) {
				failures := make(chan string, 100)
				l, nodes := newLock(t, 5, redlock.WithNodeTimeout(100*ms), redlock.WithObserver(observer(func(e redlock.Event) {
					var failed *redlock.NodeError
					if e.Kind == redlock.NodeFailed && errors.As(e.Err, &failed) {
						failures <- fmt.Sprint(failed.Op, " on ", failed.Name)
					}
				})))
				nodes.set(slow(5 * ms))
				nodes.set(func(n *fakeNode) { n.delay, n.err = delay, errDown }, 3, 4)
				check := func(ops ...string) {
					t.Helper()
					time.Sleep(5 * time.Minute)
					times := map[string]int{}
					for len(failures) > 0 {
						times[<-failures]++
					}
					for _, op := range ops {
						if times[op+" on node3"] != 1 || times[op+" on node4"] != 1 || len(times) != 2*len(ops) {
							t.Errorf("%s: nodes fail after %v, the caller's patience is %v: observed %v", op, delay, patience, times)
						}
					}
				}
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				token, err := l.TryAcquire(ctx, "k", 2*time.Hour)
				if err != nil {
					check("acquire", "release")
					return
				}
				check("acquire")
				wantError(t, l.Extend(ctx, "k", token, 2*time.Hour))
				check("extend")
				wantError(t, l.Release(ctx, "k", token))
				check("release")
			})
		}
	}
}

// TestTwoWatches: a release ends every watch of its token.
func TestTwoWatches(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := newLock(t, 3)
		token := acquire(t, l, time.Minute)
		first, stopFirst := redlock.Watch(t.Context(), l, "k", token, time.Minute)
		defer stopFirst()
		second, stopSecond := redlock.Watch(t.Context(), l, "k", token, time.Minute)
		defer stopSecond()
		wantError(t, l.Release(t.Context(), "k", token))
		wantError(t, context.Cause(first), redlock.ErrLockNotHeld)
		wantError(t, context.Cause(second), redlock.ErrLockNotHeld)
	})
}

// TestDoKeepsLock: if the caller's context ends, the work may need some time to stop. Until then nobody
// else gets the lock.
func TestDoKeepsLock(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := newLock(t, 3)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		wantError(t, redlock.Do(ctx, l, "k", 2*time.Second, func(ctx context.Context, token redlock.Token) error {
			<-ctx.Done()
			time.Sleep(10 * time.Second)
			if !token.Valid() || nodes.holding() < 3 {
				t.Error("the lock was lost")
			}
			return nil
		}))
	})
}
