package redlock_test

import (
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/redlock/memlock"
)

// TestAlarmsStayOutOfBubbles: calls in real time leave spare alarms, which would not follow a bubble's time.
func TestAlarmsStayOutOfBubbles(t *testing.T) {
	t.Parallel()
	for range 3 {
		l := memlock.New()
		crowd(20, func(key string) { wantError(t, redlock.Do(t.Context(), l, key, time.Minute, noWork)) })
		inBubble(t, func(t *testing.T) {
			l, nodes := newLock(t, 1)
			nodes.set(hang)
			began := time.Now()
			_, err := l.TryAcquire(t.Context(), "k", time.Minute)
			wantError(t, err, redlock.ErrNoQuorum)
			if took := time.Since(began); took != time.Second {
				t.Errorf("it gave up after %v, want two node timeouts: of the acquire and its release", took)
			}
		})
	}
}
