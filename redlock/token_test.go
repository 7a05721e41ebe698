package redlock_test

import (
	"context"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"

	"github.com/jonboulle/clockwork"
)

// afterSuspend is the default clock on a machine that has been suspended for an hour.
type afterSuspend struct{ clockwork.Clock }

func (afterSuspend) AheadOfPackageTime() time.Duration { return time.Hour }
func (afterSuspend) Now() time.Time                    { return time.Now().Add(time.Hour) }
func (c afterSuspend) Since(t time.Time) time.Duration { return c.Now().Sub(t) }
func (c afterSuspend) Until(t time.Time) time.Duration { return t.Sub(c.Now()) }

func TestValidUntilAfterASuspend(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := newLock(t, 1, redlock.WithClock(afterSuspend{clock.Boottime()}))
		token := acquire(t, l, 10*time.Second)
		held, _ := redlock.Watch(t.Context(), l, "k", token, 10*time.Second)
		time.Sleep(time.Minute)
		wantError(t, context.Cause(held))
		if left := time.Until(token.ValidUntil()); left != token.Remaining() {
			t.Errorf("package time gives the token %v, and it has %v", left, token.Remaining())
		}
	})
}
