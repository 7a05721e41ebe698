package buggylock

import (
	"context"
	"driftlock/redlock"
	"driftlock/sim/internal/base/lockbug"
	"driftlock/sim/internal/base/lockop"
	"time"

	"github.com/jonboulle/clockwork"
)

// Extend implements redlock.Locker.
func (l *Lock) Extend(ctx context.Context, key string, token redlock.Token, ttl time.Duration) error {
	return l.extend(ctx, key, token, ttl, l.Retry)
}

// TryExtend implements redlock.Locker.
func (l *Lock) TryExtend(ctx context.Context, key string, token redlock.Token, ttl time.Duration) error {
	return l.extend(ctx, key, token, ttl, once)
}

// AcquireOrExtend implements redlock.Locker.
func (l *Lock) AcquireOrExtend(ctx context.Context, key string, token redlock.Token, ttl time.Duration) (t redlock.Token, again bool, err error) {
	if token != (redlock.Token{}) {
		if err := l.Extend(ctx, key, token, ttl); !isLoss(err) {
			return token, false, err
		}
	}
	if t, err = l.Acquire(ctx, key, ttl); err != nil {
		return token, false, err
	}
	return t, true, nil
}

func (l *Lock) extend(ctx context.Context, key string, token redlock.Token, ttl time.Duration, policy redlock.RetryPolicy) error {
	t, err := l.terms(ttl)
	if err != nil {
		return err
	}
	s := l.leaseOf(key, token)
	for n := 1; ctx.Err() == nil; n++ {
		err := l.extendOnce(ctx, s, t)
		if err == nil {
			l.Believer.Holds(key, s.until)
			return nil
		}
		if isLoss(err) {
			s.until = time.Time{}
			l.giveBack(ctx, s, l.all)
			return err
		}
		wait, again := l.pause(policy, n, err)
		if !again {
			return err
		}
		l.sleep(ctx, wait)
	}
	return context.Cause(ctx)
}

// extendOnce asks all nodes once to extend the key. If that fails, the old deadline stays.
// (Rule 8)
func (l *Lock) extendOnce(ctx context.Context, s *lease, t terms) error {
	start, v := l.Clock.Now(), l.votes()
	if err := l.checkExpired(s, start); err != nil {
		return err
	}
	s.longest = max(s.longest, t.ttl)
	if l.has(lockbug.ExtendWithoutQuorum) {
		v.q = 1
	}
	l.ask(ctx, v, redlock.Request{Op: l.extendOp(), Key: s.key, Owner: s.owner, TTL: t.ttl}, l.all, l.NodeTimeout, (*votes).decided)
	now, until := l.Clock.Now(), start.Add(t.trust)
	if err := l.checkExpired(s, now); err != nil {
		return err
	}
	switch {
	case v.lost():
		return newError(redlock.OpExtend, redlock.ErrLockNotHeld, v)
	case !v.won():
		return newError(redlock.OpExtend, redlock.ErrNoQuorum, v)
	case !now.Before(until):
		return newError(redlock.OpExtend, redlock.ErrValidityExpired, v)
	}
	if until.After(s.until) {
		s.until = until
	}
	return nil
}

// checkExpired returns an error if a lock has expired.
func (l *Lock) checkExpired(s *lease, now time.Time) error {
	if s.held(now) || l.has(lockbug.ExtendAfterDeadline) {
		return nil
	}
	return newError(redlock.OpExtend, redlock.ErrLockExpired, nil)
}

func (l *Lock) extendOp() redlock.Op {
	switch {
	case l.has(lockbug.ExtendRecreates):
		return lockop.OpExtendOrAcquire
	case l.has(lockbug.ExtendWithoutOwner):
		return lockop.OpExpire
	case l.has(lockbug.ExtendShortens):
		return lockop.OpExpireOwn
	}
	return redlock.OpExtend
}

// Watch does what redlock.Watch does for the locks of its own package. It extends the lock
// after a third of ttl, tries again until the deadline, and ends the holder's context when the
// lock is lost. (Rule 9)
func (l *Lock) Watch(ctx context.Context, key string, token redlock.Token, ttl time.Duration) (context.Context, context.CancelFunc) {
	w := &watch{l: l, s: l.leaseOf(key, token), token: token, ttl: ttl}
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	w.due = l.Clock.Now().Add(ttl / 3)
	w.timer = l.Clock.AfterFunc(w.next(), w.tick)
	return w.ctx, func() { w.end(context.Canceled) }
}

// A watch is one timer, for the next renewal or the deadline.
type watch struct {
	l      *Lock
	s      *lease
	token  redlock.Token
	ttl    time.Duration
	ctx    context.Context // the holder's
	cancel context.CancelCauseFunc
	timer  clockwork.Timer
	due    time.Time // of the next renewal
	busy   bool      // a renewal is in flight
	over   bool
}

// next returns the time until the next renewal or the deadline.
func (w *watch) next() time.Duration {
	at := w.s.until
	if !w.busy && w.due.Before(at) {
		at = w.due
	}
	return max(0, at.Sub(w.l.Clock.Now()))
}

func (w *watch) tick() {
	if w.over || w.ctx.Err() != nil {
		return
	}
	if !w.s.held(w.l.Clock.Now()) {
		w.lose(newError(redlock.OpExtend, redlock.ErrLockExpired, nil))
		return
	}
	if w.busy {
		w.timer.Reset(w.next())
		return
	}
	w.busy = true
	w.timer.Reset(w.next())
	err := w.l.TryExtend(w.ctx, w.s.key, w.token, w.ttl)
	w.busy = false
	wait := w.ttl / 3
	switch {
	case w.over || w.ctx.Err() != nil:
		return
	case isLoss(err):
		w.lose(err)
		return
	case err != nil:
		wait = w.ttl / 30
	}
	w.due = w.l.Clock.Now().Add(wait)
	w.timer.Reset(w.next())
}

func (w *watch) lose(why error) {
	if !w.l.has(lockbug.WatchSurvivesLoss) {
		w.end(why)
	}
}

func (w *watch) end(why error) {
	w.over = true
	w.timer.Stop()
	w.cancel(why)
}
