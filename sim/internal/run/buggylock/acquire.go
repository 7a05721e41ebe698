package buggylock

import (
	"context"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/base/lockbug"
	"driftlock/sim/internal/base/lockop"
)

// Acquire implements redlock.Locker.
func (l *Lock) Acquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	return l.acquire(ctx, key, ttl, l.Retry)
}

// TryAcquire implements redlock.Locker.
func (l *Lock) TryAcquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	return l.acquire(ctx, key, ttl, once)
}

func (l *Lock) acquire(ctx context.Context, key string, ttl time.Duration, policy redlock.RetryPolicy) (redlock.Token, error) {
	if l.has(lockbug.LocalMutex) {
		return l.mutex(ctx, key, policy)
	}
	t, err := l.terms(ttl)
	if err != nil {
		return redlock.Token{}, err
	}
	first, owner := l.Clock.Now(), l.owner()
	for n := 1; ctx.Err() == nil; n++ {
		if n > 1 && !l.has(lockbug.TokenPerAcquire) {
			owner = l.owner()
		}
		s, granted, err := l.attempts(ctx, key, owner, t, first)
		if err == nil {
			return l.grant(s)
		}
		wait, again := l.pause(policy, n, err)
		if !again || !l.has(lockbug.NoReleaseBeforeRetry) {
			l.giveBack(ctx, s, granted)
		}
		if !again {
			return redlock.Token{}, err
		}
		l.sleep(ctx, wait)
	}
	return redlock.Token{}, context.Cause(ctx)
}

// grant reports a new lock to the simulator and returns its token.
func (l *Lock) grant(s *lease) (redlock.Token, error) {
	l.leases = append(l.leases, s)
	l.Believer.Holds(s.key, s.until)
	if l.Fencing {
		l.Believer.Fence(s.key, s.fence)
	}
	return redlock.ParseToken(s.owner)
}

// attempts makes one attempt. With fencing it tries again at once, up to three times, if only
// the fencing token was refused.
func (l *Lock) attempts(ctx context.Context, key, owner string, t terms, first time.Time) (s *lease, granted uint64, err error) {
	for range 3 {
		var v *votes
		s = &lease{key: key, owner: owner, longest: t.ttl}
		if v, err = l.attempt(ctx, s, t, first); err == nil {
			return s, v.done, nil
		}
		granted = v.done
		if !l.Fencing || count(v.done|v.gone) < l.q || ctx.Err() != nil {
			break
		}
		l.giveBack(ctx, s, granted)
		owner = l.owner()
	}
	return s, granted, err
}

// attempt asks all nodes once. (Rules 1 to 4)
func (l *Lock) attempt(ctx context.Context, s *lease, t terms, first time.Time) (*votes, error) {
	if l.Fencing {
		s.fence = l.seen[s.key] + 1
	}
	start, v := l.Clock.Now(), l.votes()
	l.set(ctx, v, s, t)
	l.setFence(s, v)
	now := l.Clock.Now()
	switch {
	case l.has(lockbug.AnchorAtFirstTry):
		start = first
	case l.has(lockbug.AnchorAtReply):
		start = now
	}
	s.until = start.Add(t.trust)
	need := l.q
	if l.has(lockbug.QuorumOfReachable) {
		need = v.answered()/2 + 1
	}
	left := s.until.Sub(now)
	switch inTime := l.has(lockbug.NoElapsedCheck) || left > 0 && left >= l.MinValidity; {
	case count(v.done) < need:
		return v, newError(redlock.OpAcquire, l.refusal(v), v)
	case !inTime:
		return v, newError(redlock.OpAcquire, redlock.ErrValidityExpired, v)
	}
	return v, nil
}

// refusal returns why an attempt got no quorum. (Rule 10)
func (l *Lock) refusal(v *votes) error {
	if v.answered() >= l.q || l.has(lockbug.ErrorCountsAsHeld) {
		return redlock.ErrLockAlreadyHeld
	}
	return redlock.ErrNoQuorum
}

// set asks all nodes to set the key.
func (l *Lock) set(ctx context.Context, v *votes, s *lease, t terms) {
	req := redlock.Request{Op: redlock.OpAcquire, Key: s.key, Owner: s.owner, TTL: t.ttl, Fence: s.fence}
	switch {
	case l.has(lockbug.NoTTL), l.has(lockbug.SetNXThenExpire):
		req.Op = lockop.OpAcquireForever
	case l.Fencing && l.has(lockbug.FenceInSetRound):
		req.Op, req.Fence = lockop.OpAcquireCount, 0
	case l.Fencing && l.has(lockbug.FenceByClock):
		req.Fence = 0
	}
	enough := (*votes).acquireDecided
	if l.has(lockbug.WaitForAll) || l.has(lockbug.QuorumOfReachable) {
		enough = func(v *votes) bool { return false }
	}
	switch {
	case l.has(lockbug.OwnKeyRefused): // the library sends the request again if there is no answer
		l.ask(ctx, v, req, l.all, l.NodeTimeout/5, enough)
		if silent := v.failed; silent != 0 && !v.won() {
			l.ask(ctx, v, req, silent, l.NodeTimeout-l.NodeTimeout/5, enough)
		}
	default:
		l.ask(ctx, v, req, l.all, l.NodeTimeout, enough)
	}
	if l.has(lockbug.SetNXThenExpire) && v.won() {
		req.Op = lockop.OpExpireOwn
		l.ask(ctx, l.votes(), req, l.all, l.NodeTimeout, (*votes).decided)
	}
}

// setFence sets the fencing token of a lock. (Rule 12)
func (l *Lock) setFence(s *lease, v *votes) {
	switch {
	case !l.Fencing:
		return
	case l.has(lockbug.FenceInSetRound):
		s.fence = v.highest
	case l.has(lockbug.FenceByClock):
		s.fence = uint64(l.Clock.Now().UnixNano())
	}
	l.seen[s.key] = max(l.seen[s.key], s.fence, v.highest)
}

// mutex acquires a mutex in the process, for the flaw LocalMutex.
func (l *Lock) mutex(ctx context.Context, key string, policy redlock.RetryPolicy) (redlock.Token, error) {
	for n := 1; ctx.Err() == nil; n++ {
		if !l.taken[key] {
			l.taken[key] = true
			return l.grant(&lease{key: key, owner: l.owner()})
		}
		wait, again := l.pause(policy, n, redlock.ErrLockAlreadyHeld)
		if !again {
			return redlock.Token{}, newError(redlock.OpAcquire, redlock.ErrLockAlreadyHeld, nil)
		}
		l.sleep(ctx, wait)
	}
	return redlock.Token{}, context.Cause(ctx)
}
