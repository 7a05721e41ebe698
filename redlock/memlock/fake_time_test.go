package memlock_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/redlock/memlock"

	"github.com/jonboulle/clockwork"
)

// In a bubble, the default clocks are fake, and time moves whenever all goroutines wait.
func TestJobInBubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, lock := t.Context(), memlock.New()
		defer lock.Close()
		job := func(context.Context, redlock.Token) error {
			time.Sleep(30 * time.Second) // no real time passes
			return nil
		}

		if err := redlock.Do(ctx, lock, "export", 10*time.Second, job); err != nil {
			t.Fatal(err)
		}
		for range 4 {
			for _, want := range []bool{true, false} { // two replicas in one tick
				if ran, err := redlock.OncePerTick(ctx, lock, "report", time.Hour, job); ran != want || err != nil {
					t.Fatalf("ran: %v, want %v; error: %v", ran, want, err)
				}
			}
			time.Sleep(time.Hour)
		}
	})
}

// With clockwork's fake clock, the test moves the time. It still needs a bubble, to know when a renewal has ended.
func TestJobOnFakeClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := clockwork.NewFakeClock()
		lock := memlock.New(redlock.WithClock(fake))
		defer lock.Close()
		ctx := clockwork.AddToContext(t.Context(), fake) // OncePerTick ignores the lock's clock
		job := func(ctx context.Context, _ redlock.Token) error {
			return clock.Sleep(ctx, fake, 30*time.Second)
		}

		advanceDuring(fake, func() {
			if err := redlock.Do(ctx, lock, "export", 10*time.Second, job); err != nil {
				t.Error(err)
			}
		})
		for range 4 {
			for _, want := range []bool{true, false} {
				advanceDuring(fake, func() { // the second replica runs no job, but it backs off on the fake clock
					if ran, err := redlock.OncePerTick(ctx, lock, "report", time.Hour, job); ran != want || err != nil {
						t.Errorf("ran: %v, want %v; error: %v", ran, want, err)
					}
				})
			}
			fake.Advance(time.Hour)
		}
	})
}

// advanceDuring moves the clock until call has returned. Its step must be at most a third of the TTL.
func advanceDuring(fake *clockwork.FakeClock, call func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		call()
	}()
	for {
		synctest.Wait() // fake.BlockUntilContext would return while a renewal is still in flight
		select {
		case <-done:
			return
		default:
			fake.Advance(time.Second)
		}
	}
}
