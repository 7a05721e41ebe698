package redlock_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/redlock"
)

// smallLock returns a lock that can renew 267 locks with a TTL of 10 s.
func smallLock(t *testing.T, opts ...redlock.Option) (*redlock.DistributedLock, fakeNodes) {
	l, nodes := pacedLock(t, []server{{Latency: 50 * ms}}, opts...)
	l.LimitBatches(4, 4)
	return l, nodes
}

// holdMany starts n calls that keep their locks until the test ends, and counts those that hold one.
func holdMany(t *testing.T, l redlock.Locker, n int) (holding *atomic.Int32) {
	holding = new(atomic.Int32)
	go crowd(n, func(key string) { hold(t, l, key, holding) })
	return holding
}

// hold is one such call.
func hold(t *testing.T, l redlock.Locker, key string, holding *atomic.Int32) {
	redlock.Do(t.Context(), l, key, 10*time.Second, func(ctx context.Context, _ redlock.Token) error {
		holding.Add(1)
		<-ctx.Done()
		holding.Add(-1)
		return nil
	})
}

func TestGateIsObserved(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		var delays []redlock.Event
		l, _ := smallLock(t, redlock.WithObserver(observer(func(e redlock.Event) {
			if e.Kind == redlock.Delayed && e.Key == "k" {
				delays = append(delays, e)
			}
		})))
		wantError(t, redlock.Do(t.Context(), l, "k", 10*time.Second, noWork))
		holdMany(t, l, 400)
		time.Sleep(10 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := l.Acquire(ctx, "k", 10*time.Second)
		wantError(t, err, context.DeadlineExceeded, redlock.ErrOverloaded)
		if len(delays) != 1 || delays[0].Took != 500*ms {
			t.Fatalf("observed %v, want one delay after the node timeout", delays)
		}
		wantError(t, delays[0].Err, redlock.ErrOverloaded)
	})
}

func TestContextEndsAtGate(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := smallLock(t)
		holdMany(t, l, 100)
		time.Sleep(ms)
		ctx, cancel := context.WithTimeout(t.Context(), 10*ms)
		defer cancel()
		_, err := l.TryAcquire(ctx, "k", 10*time.Second)
		wantError(t, err, context.DeadlineExceeded, redlock.ErrOverloaded)
	})
}

// TestNestedCallsGoFirst, but they don't shut out the others.
func TestNestedCallsGoFirst(t *testing.T) {
	t.Parallel()
	for _, crowdIsNested := range []bool{false, true} {
		inBubble(t, func(t *testing.T) {
			l, _ := smallLock(t)
			held, stop := redlock.Watch(t.Context(), l, "k", acquire(t, l, time.Hour), time.Hour)
			defer stop()
			many, one, patience := t.Context(), held, 500*ms // behind the crowd it would take 2.5 s
			if crowdIsNested {
				many, one, patience = one, many, 5*time.Second
			}
			go crowd(100, func(key string) {
				for redlock.Do(many, l, key, time.Hour, noWork) == nil {
				}
			})
			time.Sleep(ms)
			ctx, cancel := context.WithTimeout(one, patience)
			defer cancel()
			_, err := l.Acquire(ctx, "free", time.Hour)
			wantError(t, err)
		})
	}
}

// TestNestedCallsAreLimited: a full gate lets some of them pass, but no more than the lock can renew.
func TestNestedCallsAreLimited(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := smallLock(t)
		held, stop := redlock.Watch(t.Context(), l, "k", acquire(t, l, time.Hour), time.Hour)
		defer stop()
		var granted atomic.Int32
		go crowd(2000, func(key string) {
			redlock.Do(held, l, key, 10*time.Second, func(ctx context.Context, _ redlock.Token) error {
				granted.Add(1)
				<-ctx.Done()
				return nil
			})
		})
		time.Sleep(time.Minute)
		if n := granted.Load(); n < 200 || n > 330 {
			t.Errorf("%d nested calls got a lock, want about the 267 that can be renewed", n)
		}
	})
}

// TestNestedCallPassesLine: the first in line for a key waits at a full gate, and a nested call behind it.
func TestNestedCallPassesLine(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := smallLock(t)
		nodes.set(taken)
		go l.Acquire(t.Context(), "k", 10*time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		wantError(t, redlock.Do(ctx, l, "outer", 10*time.Second, func(ctx context.Context, _ redlock.Token) error {
			time.Sleep(time.Second)
			holdMany(t, l, 600)
			time.AfterFunc(10*time.Second, func() { nodes.set(func(n *fakeNode) { delete(n.keys, "k") }) })
			return redlock.Do(ctx, l, "k", 10*time.Second, noWork)
		}))
	})
}

// TestExtendsFillGate: it takes four batches of those that are due, or one batch of late ones.
func TestExtendsFillGate(t *testing.T) {
	t.Parallel()
	for after, room := range map[time.Duration]int{30 * time.Second: 16, 45 * time.Second: 4} {
		for _, n := range []int{room, room + 1} {
			inBubble(t, func(t *testing.T) {
				l, _ := smallLock(t)
				start := time.Now().Add(after)
				go crowd(n, func(key string) {
					token, _ := l.Acquire(t.Context(), key, time.Minute)
					time.Sleep(time.Until(start))
					l.Extend(t.Context(), key, token, time.Minute)
				})
				if time.Sleep(after + ms); l.GateIsFull() != (n > room) {
					t.Errorf("%d extends after %v: full %v", n, after, l.GateIsFull())
				}
			})
		}
	}
}

// TestEarlyExtendsYield: with a longer TTL, a renewal that is due goes before them all the same.
func TestEarlyExtendsYield(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := smallLock(t)
		token := acquire(t, l, time.Hour)
		time.Sleep(30 * time.Minute)
		go crowd(100, func(key string) {
			token, err := l.Acquire(t.Context(), key, time.Minute)
			for err == nil {
				err = l.Extend(t.Context(), key, token, time.Minute)
			}
		})
		time.Sleep(10 * time.Second)
		began := time.Now()
		if wantError(t, l.Extend(t.Context(), "k", token, time.Hour)); time.Since(began) > 100*ms {
			t.Errorf("the extend took %v, more than two batches", time.Since(began))
		}
	})
}

// TestFarServerGetsEveryLock: it can't keep up with the renewals, but takes over when a near one fails.
func TestFarServerGetsEveryLock(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := pacedLock(t, []server{{Latency: ms}, {Latency: ms}, {Latency: 50 * ms}})
		l.LimitBatches(4, 4)
		const n = 330 // the far server renews 267 in time
		holding := holdMany(t, l, n)
		time.Sleep(9 * time.Second)
		if keys := nodes[2:].holding(); keys != n {
			t.Errorf("the far server has %d of %d keys", keys, n)
		}
		time.Sleep(time.Minute)
		nodes.set(down, 0)
		if time.Sleep(20 * time.Second); holding.Load() != n {
			t.Errorf("%d of %d locks are left", holding.Load(), n)
		}
	})
}

// TestSlowMinorityHoldsNoSlot: attempts that wait for it to confirm their release don't delay a free key.
func TestSlowMinorityHoldsNoSlot(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := pacedLock(t, []server{{Latency: ms}, {Latency: ms}, {Latency: 200 * ms}})
		l.LimitBatches(4, 4)
		nodes.set(func(n *fakeNode) {
			for i := range 50 {
				n.keys[fmt.Sprint(i)] = fakeKey{"somebody else", time.Now().Add(time.Hour)}
			}
		})
		holdMany(t, l, 50)
		time.Sleep(time.Second)
		began := time.Now()
		if acquire(t, l, 10*time.Second); time.Since(began) > 20*ms {
			t.Errorf("a free key took %v", time.Since(began))
		}
	})
}

// TestRecalledExtendIsNoOutage: an outage would open the gate.
func TestRecalledExtendIsNoOutage(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := smallLock(t)
		token := acquire(t, l, 30*time.Second)
		holding := holdMany(t, l, 600)
		time.Sleep(15*time.Second + 10*ms)
		before := holding.Load()
		go l.Extend(t.Context(), "k", token, 30*time.Second)
		time.Sleep(ms)
		wantError(t, l.Release(t.Context(), "k", token))
		if time.Sleep(2 * time.Second); holding.Load() > before {
			t.Errorf("%d locks were granted at a full gate", holding.Load()-before)
		}
	})
}

// TestRenewIntervalAtLowLoad: watches that ask for their early renewals together all get them.
func TestRenewIntervalAtLowLoad(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, nodes := smallLock(t, redlock.WithRenewInterval(time.Second))
		tokens := make([]redlock.Token, 20)
		for i := range tokens {
			tokens[i], _ = l.Acquire(t.Context(), fmt.Sprint(i), time.Minute)
		}
		for i, token := range tokens {
			redlock.Watch(t.Context(), l, fmt.Sprint(i), token, time.Minute)
		}
		time.Sleep(1400 * ms)
		nodes.set(flushed)
		time.Sleep(3 * time.Second)
		for i, token := range tokens {
			if token.Valid() {
				t.Fatalf("lock %d has not noticed its loss after three intervals", i)
			}
		}
	})
}

// TestObserverPanicLeaksNoSlot: a caller that recovers, as net/http does, can go on using the lock.
func TestObserverPanicLeaksNoSlot(t *testing.T) {
	t.Parallel()
	for _, op := range []redlock.Op{redlock.OpAcquire, redlock.OpExtend} {
		inBubble(t, func(t *testing.T) {
			var armed atomic.Bool
			l, nodes := smallLock(t, redlock.WithObserver(observer(func(e redlock.Event) {
				if e.Kind == redlock.NodeFailed && armed.Swap(false) {
					panic("a bug in the observer")
				}
			})))
			token := acquire(t, l, time.Minute)
			time.Sleep(30 * time.Second) // it is due
			nodes.set(down)
			for range 20 { // more than the gate has slots
				func() {
					defer func() { recover() }()
					if armed.Store(true); op == redlock.OpAcquire {
						l.TryAcquire(t.Context(), "other", 10*time.Second)
					} else {
						l.TryExtend(t.Context(), "k", token, time.Minute)
					}
					t.Error(op, "did not panic")
				}()
			}
			nodes.set(healthy)
			_, err := l.TryAcquire(t.Context(), "new", 10*time.Second)
			wantError(t, err)
		})
	}
}

// TestLongRenewalsLeaveSlots: renewals of a long TTL may take their time, so a short one does not wait for them.
func TestLongRenewalsLeaveSlots(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := newLock(t, 1)
		l.LimitBatches(4, 4)
		crowd(100, func(key string) {
			token, _ := l.Acquire(t.Context(), key, 30*time.Second)
			redlock.Watch(t.Context(), &countingLocker{Locker: l}, key, token, 30*time.Second)
		})
		held, stop := redlock.Watch(t.Context(), l, "k", acquire(t, l, time.Second), time.Second)
		defer stop()
		time.Sleep(20 * time.Second)
		wantError(t, context.Cause(held))
	})
}

// TestObserverPanicAtGateLeaksNoSlot: the same for a call that waits for capacity.
func TestObserverPanicAtGateLeaksNoSlot(t *testing.T) {
	t.Parallel()
	for _, after := range []time.Duration{0, time.Minute} { // in a minute it gets its slot
		inBubble(t, func(t *testing.T) {
			var panics atomic.Int32
			l, nodes := newLock(t, 1, redlock.WithObserver(observer(func(e redlock.Event) {
				if e.Kind == redlock.Delayed {
					panics.Add(1)
					time.Sleep(after)
					panic("a bug in the observer")
				}
			})))
			l.LimitBatches(4, 4)
			nodes.set(slow(400 * ms))
			crowd(50, func(key string) {
				defer func() { recover() }()
				l.TryAcquire(t.Context(), key, time.Minute)
			})
			if panics.Load() < 20 {
				t.Fatalf("%d calls panicked, want more than the gate has slots", panics.Load())
			}
			_, err := l.TryAcquire(t.Context(), "new", time.Minute)
			wantError(t, err)
		})
	}
}
