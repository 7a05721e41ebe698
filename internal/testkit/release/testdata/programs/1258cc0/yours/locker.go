package yours

import (
	"context"
	"errors"
	"time"

	"driftlock/redlock"
	"driftlock/sim"
)

// A Locker makes a Lock a redlock.Locker, for a process of the simulator. It can't extend
// locks.
type Locker struct {
	lock Lock
	p    *sim.Process
}

var _ redlock.Locker = (*Locker)(nil)

// NewLocker returns a lock for a process.
func NewLocker(p *sim.Process) redlock.Locker {
	random := func() uint64 { return uint64(p.Rand("owner", 1<<62)) }
	return &Locker{Lock{p.Transport(), p.Clock(), random, 50 * time.Millisecond}, p}
}

// TryAcquire implements redlock.Locker. The token has no deadline, so the method reports the
// deadline with Holds.
func (l *Locker) TryAcquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	h, err := l.lock.Lock(ctx, key, ttl)
	if err != nil {
		return redlock.Token{}, errors.Join(redlock.ErrLockAlreadyHeld, err)
	}
	l.p.Holds(key, h.Until)
	return redlock.ParseToken(h.Owner)
}

// Acquire implements redlock.Locker.
func (l *Locker) Acquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	for {
		token, err := l.TryAcquire(ctx, key, ttl)
		if err == nil || ctx.Err() != nil {
			return token, err
		}
		l.p.Sleep(time.Duration(10+l.p.Rand("pause", 90)) * time.Millisecond)
	}
}

// Release implements redlock.Locker.
func (l *Locker) Release(ctx context.Context, key string, token redlock.Token) error {
	l.p.Drops(key)
	l.lock.Unlock(ctx, Held{Key: key, Owner: token.String()})
	return nil
}

// Extend implements redlock.Locker.
func (l *Locker) Extend(context.Context, string, redlock.Token, time.Duration) error {
	return errors.ErrUnsupported
}

// TryExtend implements redlock.Locker.
func (l *Locker) TryExtend(context.Context, string, redlock.Token, time.Duration) error {
	return errors.ErrUnsupported
}

// AcquireOrExtend implements redlock.Locker.
func (l *Locker) AcquireOrExtend(ctx context.Context, key string, _ redlock.Token, ttl time.Duration) (redlock.Token, bool, error) {
	token, err := l.Acquire(ctx, key, ttl)
	return token, true, err
}
