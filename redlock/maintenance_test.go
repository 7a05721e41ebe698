package redlock_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"driftlock/redlock"
)

// TestRollingMaintenance checks the limit that the manual states, and its advice: one server after the
// other is away for longer than the TTL. A lease is lost unless it is replaced in between.
func TestRollingMaintenance(t *testing.T) {
	t.Parallel()
	for maxHold, wantLosses := range map[time.Duration]int{time.Hour: 1, 9 * time.Minute: 0} {
		inBubble(t, func(t *testing.T) {
			l, nodes := newLock(t, 3, redlock.WithMaxHold(maxHold))
			ctx, cancel := context.WithCancel(t.Context())
			go func() {
				defer cancel()
				for i := range nodes {
					time.Sleep(10 * time.Minute)
					nodes.set(down, i)
					time.Sleep(15 * time.Second)
					nodes.set(healthy, i)
				}
			}()
			lead := func(ctx context.Context, _ redlock.Token) error { <-ctx.Done(); return nil }
			losses := 0
			for ctx.Err() == nil {
				if err := redlock.Do(ctx, l, "k", 10*time.Second, lead); errors.Is(err, redlock.ErrLockExpired) {
					losses++
				}
			}
			if losses != wantLosses {
				t.Errorf("with a maximum hold of %v the leader lost its lock %d times", maxHold, losses)
			}
		})
	}
}
