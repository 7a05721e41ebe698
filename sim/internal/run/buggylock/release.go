package buggylock

import (
	"context"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/base/lockbug"
	"driftlock/sim/internal/base/lockop"
)

// giveBack releases a failed attempt. It waits for a quorum of answers, or until ctx ends.
// (Rule 5)
func (l *Lock) giveBack(ctx context.Context, s *lease, granted uint64) {
	if l.has(lockbug.ReleaseOnCallerContext) && ctx.Err() != nil {
		return
	}
	which := l.all
	if l.has(lockbug.ReleaseOnlyGranted) {
		if which = granted; which == 0 {
			return
		}
	}
	req := redlock.Request{Op: redlock.OpRelease, Key: s.key, Owner: s.owner, TTL: s.longest}
	l.ask(ctx, l.votes(), req, which, l.NodeTimeout, func(v *votes) bool { return v.answered() >= l.q })
}

// Release implements redlock.Locker. (Rule 7)
func (l *Lock) Release(ctx context.Context, key string, token redlock.Token) error {
	if l.has(lockbug.LocalMutex) {
		l.taken[key] = false
		return nil
	}
	s := l.leaseOf(key, token)
	expired := !s.until.IsZero() && !s.held(l.Clock.Now())
	s.until = time.Time{} // the lock is not trusted any more, whatever the nodes answer
	err := l.release(ctx, s)
	switch {
	case l.has(lockbug.ReleaseAlwaysOK):
		return nil
	case expired:
		return newError(redlock.OpRelease, redlock.ErrLockExpired, nil)
	}
	return err
}

func (l *Lock) release(ctx context.Context, s *lease) error {
	req := redlock.Request{Op: redlock.OpRelease, Key: s.key, Owner: s.owner, TTL: s.longest}
	if l.has(lockbug.ReleaseWithoutCompare) {
		req.Op = lockop.OpDelete
	}
	v := l.votes()
	l.ask(context.WithoutCancel(ctx), v, req, l.all, l.NodeTimeout, (*votes).decided)
	switch {
	case v.won():
		return nil
	case v.lost():
		return newError(redlock.OpRelease, redlock.ErrLockNotHeld, v)
	}
	return newError(redlock.OpRelease, redlock.ErrReleaseUnknown, v)
}
