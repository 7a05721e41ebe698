package simlock_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simlock"
)

func notedAdapters() map[string]simlock.Lock {
	return map[string]simlock.Lock{"lost-in-time": withLostAfter(0), "lost-late": withLostAfter(6 * time.Second)}
}

// withLostAfter returns a lock with a watchdog and a correct Deadline, which closes Lost some time after that deadline.
func withLostAfter(delay time.Duration) simlock.Lock {
	lock := quorumLock{servers: 1, toGrant: 1, toRenew: 1, timeout: 500 * time.Millisecond}.adapter()
	lock.AutoRenews = true
	return around(lock, func(p *sim.Process, acquire acquireFunc) acquireFunc {
		return func(ctx context.Context) (simlock.Lease, error) {
			inner, err := acquire(ctx)
			if err != nil {
				return simlock.Lease{}, err
			}
			var deadline atomic.Pointer[time.Time]
			deadline.Store(new(inner.Deadline()))
			held, end := context.WithCancel(context.Background())
			expiry := time.AfterFunc(time.Until(inner.Deadline())+delay, end)
			var watchdog sync.WaitGroup
			watchdog.Go(func() {
				for clock.Sleep(held, p.Clock(), 3*time.Second) == nil && inner.Renew(held) == nil {
					deadline.Store(new(inner.Deadline()))
					expiry.Reset(time.Until(inner.Deadline()) + delay)
				}
			})
			release := func(ctx context.Context) error {
				end()
				watchdog.Wait()
				return inner.Release(ctx)
			}
			return simlock.Lease{Release: release, Lost: held.Done(), Deadline: func() time.Time { return *deadline.Load() }}, nil
		}
	})
}

var quiet = []string{"-test.v=false"}

func TestNoteOnLostAlone(t *testing.T) {
	run{lock: "lost-late", properties: simlock.Margin, flags: quiet}.expect(t, true,
		`passed, but Note: By Lost alone, the margin is -5.1\d*s or less`)
	run{lock: "lost-in-time", properties: simlock.Margin, flags: quiet}.expect(t, true, "!Note")
}

func TestNoteOnCancelledCall(t *testing.T) {
	run{lock: string(cleansUpWithCtx), properties: simlock.Cancellation, flags: quiet}.expect(t, true,
		"passed, but Note: .* cancelled before its replies leaves a free lock taken")
	for _, lock := range []string{string(none), string(keepsKey), "redlock", "redlock-on-three"} {
		run{lock: lock, properties: simlock.Cancellation, flags: quiet}.expect(t, true, "!Note")
	}
}
