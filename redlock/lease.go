package redlock

// What happens to a lock after it was acquired: it is extended, found lost, or released.
// Each of these may come at any time from any goroutine, and the first that ends the
// lease ends it for good.

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"driftlock/internal/lock/broadcast"
	"driftlock/internal/lock/simhook"
)

// A lease is what the copies of a Token share.
type lease struct {
	owner string
	fence uint64 // 0: none

	// servers is the size of the lock that acquired it, or first extended it after ParseToken. See handover.go.
	servers atomic.Int32

	// See backfill.go.
	coverage  *broadcast.Coverage // nil: this lease gets no backfill
	probation atomic.Uint64       // the nodes whose yes does not count yet: one bit each

	mu       sync.Mutex    // guards the rest; not held during a call that blocks
	lock     *core         // since and until are readings of its clock; nil: parsed, and not used yet
	key      string        // "": parsed, and never extended
	since    time.Time     // when it was acquired, or first extended here
	until    time.Time     // the deadline; zero: there is none yet, or it is over
	longest  time.Duration // no node keeps the key for longer
	releases int           // calls of Release
	lost     error         // how the lock was lost before its release
	watch    *watch        // the last of them; all end when the lock is lost or released
}

// unknownTTL is the assumed TTL of a parsed token's key, if it is not extended for longer. A node
// that does not answer gets the release again and again until this time has passed.
const unknownTTL = 10 * time.Minute

// of returns the lease of token if a call about key may use it.
func (l *core) of(ctx context.Context, key string, token Token) (*lease, error) {
	if err := l.check(ctx, key); err != nil {
		return nil, err
	}
	s := token.l
	if s == nil {
		return nil, badArgument("the zero Token: nothing was acquired")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.key != "" && s.key != key {
		return nil, badArgument("key %.64q: the token is of key %.64q", key, s.key)
	}
	if s.lock == nil {
		s.lock = l
	}
	return s, nil
}

// remaining returns how much validity is left.
func (s *lease) remaining() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.until.IsZero() {
		return 0
	}
	return max(0, s.until.Sub(s.lock.clock.Now()))
}

// ended returns why the lock is not held any more; nil if it is, or if a parsed token was
// never extended. The caller holds mu.
func (s *lease) ended(now time.Time) *failure {
	switch {
	case s.lost != nil:
		f := &failure{class: ErrLockNotHeld, note: "it was lost before", also: []error{s.lost}}
		if errors.Is(s.lost, ErrLockExpired) {
			f.class = ErrLockExpired
		}
		return f
	case s.releases > 0:
		return &failure{class: ErrLockNotHeld, note: "the token was released"}
	case !s.until.IsZero() && !now.Before(s.until):
		return expired(now.Sub(s.until))
	}
	return nil
}

func expired(ago time.Duration) *failure {
	f := &failure{class: ErrLockExpired, note: "the deadline passed just now"}
	if ago > 0 {
		f.note = fmt.Sprintf("the deadline passed %v ago", ago)
	}
	return f
}

// Extend implements Locker.
func (l *core) Extend(ctx context.Context, key string, token Token, ttl time.Duration) error {
	return l.extend(ctx, key, token, ttl, l.retry)
}

// TryExtend implements Locker.
func (l *core) TryExtend(ctx context.Context, key string, token Token, ttl time.Duration) error {
	return l.extend(ctx, key, token, ttl, NoRetry())
}

func (l *core) extend(ctx context.Context, key string, token Token, ttl time.Duration, policy RetryPolicy) error {
	s, err := l.of(ctx, key, token)
	if err != nil {
		return err
	}
	if err := l.checkCanExtend(s); err != nil {
		return err
	}
	t, err := l.terms(ttl)
	if err != nil {
		return err
	}
	p := patience{policy: policy, outage: t.outage, extension: l.extensionOf(ctx, s, t)}
	if !token.ValidUntil().IsZero() {
		p.lease = s
	}
	called := l.began()
	var pooled bool
	n, f := l.try(ctx, OpExtend, key, p, func(int) (start time.Time, f *failure) {
		start, pooled, f = l.extendOnce(ctx, key, p.extension)
		return start, f
	})
	if f == nil && pooled && n > 1 && !broadcast.Ended(ctx) {
		n, f = n+1, l.extendAfresh(ctx, key, s, t)
	}
	if f == nil {
		l.reportHeld(ctx, called, Renewed, key, n, s)
		return nil
	}
	if f.lost() {
		l.lose(ctx, key, s, f)
	}
	return f
}

// isLoss reports whether an extend that failed with err has lost the lock. An outage has
// not, even if a node's own error wraps ErrLockNotHeld.
func isLoss(err error) bool {
	return (errors.Is(err, ErrLockExpired) || errors.Is(err, ErrLockNotHeld)) && !errors.Is(err, ErrNoQuorum)
}

// extendAfresh makes one more attempt after a pooled quorum. The new deadline counts from the first attempt, so
// little of it may be left. It stands if this fails, so the result is nil unless the lease is over.
func (l *core) extendAfresh(ctx context.Context, key string, s *lease, t terms) *failure {
	simhook.Extended(ctx)
	_, _, failed := l.extendOnce(ctx, key, &extension{lease: s, lock: l, terms: t})
	if failed == nil || failed.lost() {
		return failed
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ended(s.lock.clock.Now()).ofExtend(key, &failed.tally)
}

// extendOnce asks all nodes once to keep the key for longer. Pooled reports that the new deadline counts from
// an earlier attempt. (Rule 8)
func (l *core) extendOnce(ctx context.Context, key string, e *extension) (start time.Time, pooled bool, _ *failure) {
	s, t := e.lease, &e.terms
	s.mu.Lock()
	start = s.lock.clock.Now()
	f, until := s.ended(start), s.until
	if f == nil {
		s.longest = max(s.longest, t.ttl)
	}
	s.mu.Unlock()
	if f != nil {
		return start, false, f.ofExtend(key, nil)
	}
	var v *tally
	a := extendAttempt{extension: e, ctx: ctx, since: start}
	a.begin(key, until)
	defer a.leave(false) // an observer may panic
	if !a.needless {
		v = l.ask(a.ctx, s, &Request{Op: OpExtend, Key: key, Owner: s.owner, TTL: t.ttl}, t.timeout, a.renewal)
	}
	v = a.end(v)
	if f = s.extended(key, v, a.since, a.since.Add(t.trust)); f != nil {
		return start, false, f.ofExtend(key, v)
	}
	s.probation.And(^a.had)
	return start, a.since.Before(start), nil
}

// ofExtend completes e, unless it is nil, as the failure of an extend. Answers is nil if no node was asked.
func (e *failure) ofExtend(key string, answers *tally) *failure {
	if e != nil {
		e.op, e.key = OpExtend.String(), key
		if answers != nil {
			e.tally = *answers
		}
	}
	return e
}

// extended moves the deadline to until if the nodes' answers allow it. The answers must
// have come before the old deadline: after it, a late SET of the first acquire could
// make the lock look held although somebody else has it.
func (s *lease) extended(key string, v *tally, start, until time.Time) *failure {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.lock.clock.Now()
	f := s.ended(now)
	switch {
	case f != nil:
		return f
	case v.lost():
		return &failure{class: ErrLockNotHeld}
	case !v.won():
		return &failure{class: v.whyNoQuorum()}
	case !now.Before(until):
		return &failure{class: ErrValidityExpired, note: "the last answer that was needed came after the new deadline"}
	}
	if s.until.IsZero() {
		s.key, s.since = key, start
		s.servers.Store(int32(v.lock.n))
	}
	if until.After(s.until) {
		s.until = until
	}
	return nil
}

// lose ends the lease because of why. When it returns, the watches have ended. The first call
// then deletes the key everywhere, because an extend may have reached some of the nodes.
func (l *core) lose(ctx context.Context, key string, s *lease, why error) {
	s.mu.Lock()
	first := s.releases == 0 && s.lost == nil
	if first {
		s.lost, s.until = why, time.Time{}
	}
	w, lost := s.watch, s.lost
	s.mu.Unlock()
	for ; w != nil && lost != nil; w = w.before {
		w.end(lost)
	}
	if !first {
		return
	}
	l.report(ctx, l.began(), Event{Kind: Lost, Key: key, Err: why})
	l.giveBack(ctx, s, s.request(key))
}

// Release implements Locker.
func (l *core) Release(ctx context.Context, key string, token Token) error {
	s, err := l.of(ctx, key, token)
	if err != nil {
		return err
	}
	called := l.began()
	if f := l.release(ctx, key, s); f != nil {
		f.op, f.key = OpRelease.String(), key
		err = f
	}
	l.report(ctx, called, Event{Kind: Released, Key: key, Err: err})
	return err
}

// release ends the lease before it sends anything, so that an extend that is in flight
// cannot revive it. (Rule 7)
func (l *core) release(ctx context.Context, key string, s *lease) *failure {
	s.mu.Lock()
	var now time.Time
	until := s.until
	if !until.IsZero() {
		now = s.lock.clock.Now()
	}
	var f *failure
	if s.releases == 0 || s.lost != nil {
		f = s.ended(now)
	}
	s.until = time.Time{}
	s.releases++
	w := s.watch
	s.mu.Unlock()
	for ; w != nil; w = w.before {
		w.endByRelease()
	}
	if f == nil && l.closed.Load() {
		return &failure{class: ErrClosed, note: "its keys expire"}
	}
	req := s.request(key)
	var urgency *broadcast.Renewal
	if left := until.Sub(now); left > 0 { // after the deadline, it would report a loss
		urgency = &broadcast.Renewal{Validity: left, Early: max(0, dueAt(until, req.TTL).Sub(now))}
	}
	v := l.ask(ctx, s, &req, l.nodeTimeout(req.TTL), urgency)
	l.queue.released(key)
	if after := s.released(v, until, req.TTL); f == nil {
		f = after
	}
	if f != nil {
		f.tally = *v
	}
	return f
}

// released returns what the nodes' answers to a release mean, for a lease with the
// deadline until. After a second release nobody can tell which of the two deleted the
// keys, so missing keys do not prove a loss.
func (s *lease) released(v *tally, until time.Time, ttl time.Duration) *failure {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case v.won():
		return nil
	case s.releases > 1:
		return &failure{class: ErrReleaseUnknown, note: "it was released before"}
	case !v.lost():
		return &failure{class: ErrReleaseUnknown,
			note: fmt.Sprintf("servers that did not answer delete the key when they answer again, or it expires within %v", ttl)}
	case !until.IsZero():
		if late := s.lock.clock.Now().Sub(until); late >= 0 {
			return expired(late)
		}
	}
	return &failure{class: ErrLockNotHeld}
}

// request returns the request that deletes the key.
func (s *lease) request(key string) Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Request{Op: OpRelease, Key: key, Owner: s.owner, TTL: s.longest, Wake: true}
}

// giveBack sends a release to all nodes and waits for each one that works (see Enough),
// even if ctx has ended.
func (l *core) giveBack(ctx context.Context, s *lease, release Request) *tally {
	return l.ask(ctx, s, &release, l.nodeTimeout(release.TTL), nil)
}
