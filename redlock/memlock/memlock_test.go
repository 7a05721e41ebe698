package memlock_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/redlock/memlock"

	"github.com/jonboulle/clockwork"
)

// report works until it loses the lock.
func report(ctx context.Context, lock redlock.Locker) error {
	return redlock.Do(ctx, lock, "report", time.Minute, func(ctx context.Context, _ redlock.Token) error {
		<-ctx.Done()
		return context.Cause(ctx)
	})
}

func ExampleNew() {
	lock := memlock.New()
	err := redlock.Do(context.Background(), lock, "orders", 10*time.Second, func(context.Context, redlock.Token) error {
		fmt.Println("shipping")
		return nil
	})
	fmt.Println(err)
	// Output:
	// shipping
	// <nil>
}

func TestLose(t *testing.T) {
	lock, result := memlock.New(), make(chan error)
	go func() { result <- report(t.Context(), lock) }()
	lock.Lose("report") // waits until report has the lock

	began := time.Now()
	if err := <-result; !errors.Is(err, redlock.ErrLockNotHeld) {
		t.Errorf("the work ended with %v, want ErrLockNotHeld", err)
	}
	if took := time.Since(began); took > 10*time.Second { // the first renewal would be after 20 s
		t.Errorf("the work ended %v after the loss", took)
	}
}

// TestFreeTwice: free ends only its own Occupy.
func TestFreeTwice(t *testing.T) {
	lock := memlock.New()
	free := lock.Occupy("k")
	free()
	lock.Occupy("k")
	free()
	if _, err := lock.TryAcquire(t.Context(), "k", time.Minute); !errors.Is(err, redlock.ErrLockAlreadyHeld) {
		t.Errorf("the first free ended the second Occupy too: %v", err)
	}
}

// TestLoseWhileHoldersChange: a holder's token has ended before anybody else gets the lock.
func TestLoseWhileHoldersChange(t *testing.T) {
	testkit.Thorough(t)
	lock := memlock.New(redlock.WithRetry(redlock.Between(0, 10*time.Microsecond)))
	var workers sync.WaitGroup
	var holder atomic.Pointer[redlock.Token]
	var over atomic.Bool
	for range 8 {
		workers.Go(func() {
			for !over.Load() {
				token, err := lock.Acquire(t.Context(), "k", time.Minute)
				if err != nil {
					t.Error(err)
				}
				if before := holder.Swap(&token); before != nil && before.Valid() && token.Valid() {
					t.Error("two holders")
				}
				time.Sleep(100 * time.Microsecond)
				lock.Release(t.Context(), "k", token)
			}
		})
	}
	for range 500 {
		lock.Lose("k")
	}
	over.Store(true)
	workers.Wait()
}

// TestInTwoBubbles: a lock in a package variable works in one synctest bubble after another.
func TestInTwoBubbles(t *testing.T) {
	lock := memlock.New()
	for range 2 {
		synctest.Test(t, func(t *testing.T) {
			go func() {
				time.Sleep(time.Second)
				report(t.Context(), lock)
			}()
			lock.Lose("report")
		})
	}
}

// TestFreeWakesWaiters: a call that waits gets the lock as soon as somebody frees it, even if the time of
// the test stands still.
func TestFreeWakesWaiters(t *testing.T) {
	t.Parallel()
	lock := memlock.New(redlock.WithClock(clockwork.NewFakeClock()))
	free, got := lock.Occupy("orders"), make(chan error)
	go func() {
		_, err := lock.Acquire(t.Context(), "orders", time.Minute)
		got <- err
	}()
	time.Sleep(20 * time.Millisecond) // it waits
	free()
	select {
	case err := <-got:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(10 * time.Second):
		t.Error("still waiting")
	}
}

// TestLoseReachesEveryHolder: also one that took the token over, before and after the first one's deadline.
func TestLoseReachesEveryHolder(t *testing.T) {
	for _, wait := range []time.Duration{0, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			lock := memlock.New()
			first, _ := lock.Acquire(t.Context(), "k", time.Minute)
			second, _ := redlock.ParseToken(first.String())
			if err := lock.Extend(t.Context(), "k", second, time.Minute); err != nil {
				t.Fatal(err)
			}
			held, stop := redlock.Watch(t.Context(), lock, "k", second, time.Minute)
			defer stop()
			time.Sleep(wait)
			lock.Lose("k")
			if first.Valid() || !errors.Is(context.Cause(held), redlock.ErrLockLost) {
				t.Errorf("after %v: first token valid: %v; second: %v", wait, first.Valid(), context.Cause(held))
			}
		})
	}
}
