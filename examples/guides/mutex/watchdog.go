package mutex

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"driftlock/clock"
)

// ErrLost is the cause with which the context of a lease ends if no renewal has succeeded in time.
var ErrLost = errors.New("mutex: the lock is lost")

// A Lease is a held lock, which a watchdog renews until Release.
type Lease struct {
	mutex *Mutex
	owner string
	held  context.Context
	end   context.CancelCauseFunc
}

// Lock waits for the lock until ctx ends. The lease does not end with ctx.
func (m *Mutex) Lock(ctx context.Context) (*Lease, error) {
	for {
		owner, deadline, err := m.TryLock(ctx)
		if err == nil {
			lease := &Lease{mutex: m, owner: owner}
			lease.held, lease.end = context.WithCancelCause(context.WithoutCancel(ctx))
			go lease.watch(deadline)
			return lease, nil
		}
		if !errors.Is(err, ErrNoQuorum) {
			return nil, err
		}
		backoff := m.TTL/20 + rand.N(m.TTL/5) // without jitter, rivals could split the servers again and again
		if cause := clock.Sleep(ctx, m.Clock, backoff); cause != nil {
			return nil, errors.Join(cause, err)
		}
	}
}

// Context ends when the lock is lost or released. The holder must then stop its work.
func (l *Lease) Context() context.Context { return l.held }

// Release stops the watchdog and frees the lock.
func (l *Lease) Release(ctx context.Context) error {
	l.end(nil)
	return l.mutex.Unlock(ctx, l.owner)
}

// watch renews the lease. A timer ends it at the deadline, because a renewal may be blocked at that time.
func (l *Lease) watch(deadline time.Time) {
	m := l.mutex
	expiry := m.Clock.AfterFunc(m.Clock.Until(deadline), func() { l.end(ErrLost) })
	defer expiry.Stop()
	for clock.Sleep(l.held, m.Clock, m.TTL/4) == nil {
		next, err := m.extend(l.held, l.owner)
		if err == nil {
			expiry.Reset(m.Clock.Until(next))
		}
	}
}
