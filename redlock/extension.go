package redlock

// An attempt to extend stops waiting at the node timeout, so that the next one can ask the nodes that have
// failed. But rule 8 needs only a quorum before the deadline. So the attempts of one renewal pool their
// answers, also those that come late.

import (
	"context"
	"math/bits"
	"sync"
	"time"

	"driftlock/internal/lock/broadcast"
)

// An extension is the attempts of one Extend, or those of a watch until one succeeds. A node that confirms
// any of them keeps the key for the TTL from the start of the first.
type extension struct {
	lease   *lease
	hurried bool // its watch has skipped a backoff for it; guarded by the mutex of that watch

	// The first attempt sets these. They don't change afterwards.
	lock  *core
	terms terms
	start time.Time
	had   uint64 // the nodes that had the key before start

	mu        sync.Mutex // guards the rest
	attempts  int
	confirmed uint64 // one bit for each node
	wake      func() // is called once, when they are a quorum
}

// extensionKey is the context key under which a watch passes its extension through a Locker.
type extensionKey struct{}

// extensionOf returns the extension for a call that starts now.
func (l *core) extensionOf(ctx context.Context, s *lease, t terms) *extension {
	if e, _ := ctx.Value(extensionKey{}).(*extension); e != nil && e.lease == s && e.bind(l, t) {
		return e
	}
	return &extension{lease: s, lock: l, terms: t}
}

// bind reports whether a call of l may join e. A wrapper of the lock may have changed the arguments.
func (e *extension) bind(l *core, t terms) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.lock == nil {
		e.lock, e.terms = l, t
	}
	return e.lock == l && e.terms == t
}

// An extendAttempt is one attempt of an extension. Its caller asks the nodes between begin and end, because
// Go starts new goroutines with the stack size of those that wait: deeper renewals would double them all.
type extendAttempt struct {
	renewal   *broadcast.Renewal
	extension *extension
	ctx       context.Context
	stop      context.CancelFunc // nil: the first attempt, which needs no wake-up
	gate      *gate              // counts it; nil: the lock is not due
	needless  bool               // earlier attempts have a quorum by now

	since time.Time // from when the TTL counts
	had   uint64    // the nodes that had the key before that
}

// begin starts the attempt at a.since, for a lease with the deadline until.
func (a *extendAttempt) begin(key string, until time.Time) {
	e, now := a.extension, a.since
	a.renewal = &broadcast.Renewal{Votes: e}
	if c := e.lease.coverage; c != nil {
		a.had = c.Had.Load()
	}
	if first := e.join(now, a.had); !first {
		a.ctx, a.stop = e.untilWon(a.ctx)
		_, a.needless = e.won()
	}
	if !until.IsZero() {
		a.renewal.Validity = until.Sub(now)
	}
	if due := dueAt(until, e.terms.trust); now.Before(due) {
		a.renewal.Early = due.Sub(now)
	} else {
		a.gate = e.lock.gateOf(key)
		a.gate.beginDueExtend()
	}
}

// end takes the answers to the attempt, which are nil if it was needless. It returns them, or a pooled quorum
// if they decide nothing.
func (a *extendAttempt) end(v *tally) *tally {
	a.leave(a.gate != nil && !a.needless && !broadcast.Ended(a.ctx) && v.unreachable())
	if !a.needless && (v.won() || v.lost()) {
		return v
	}
	e := a.extension
	if pooled, won := e.won(); won || a.needless {
		v, a.since, a.had = new(pooled), e.start, e.had
	}
	return v
}

// leave gives back what begin has taken. Only the first call counts.
func (a *extendAttempt) leave(outage bool) {
	if a.gate != nil {
		a.gate.endDueExtend(outage)
		a.gate = nil
	}
	if a.stop != nil {
		a.stop()
	}
}

func (e *extension) join(start time.Time, had uint64) (first bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.attempts++; e.attempts == 1 {
		e.start, e.had = start, had
	}
	return e.attempts == 1
}

// dueAt returns when a lock with that deadline needs a renewal: after a third of its validity.
func dueAt(until time.Time, trust time.Duration) time.Time { return until.Add(trust/3 - trust) }

// Confirm notes the yes of a node.
func (e *extension) Confirm(node int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.confirmed |= 1 << node
	e.wakeIfWon()
}

// won counts the confirmations, and reports whether they are a quorum that is still of use.
func (e *extension) won() (tally, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.wonLocked()
}

func (e *extension) wonLocked() (tally, bool) {
	if e.confirmed == 0 {
		return tally{}, false
	}
	l, s := e.lock, e.lease
	yes := e.confirmed &^ l.probationOf(s)
	v := tally{op: OpExtend, lock: l, heard: yes, done: bits.OnesCount64(yes)}
	v.quorum, v.spare = l.quorumFor(OpExtend, s)
	return v, v.won() && !e.outdatedLocked()
}

// outdated reports whether the deadline that e could give has passed. A longer TTL may still hold the lock.
func (e *extension) outdated() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.outdatedLocked()
}

func (e *extension) outdatedLocked() bool {
	return e.attempts > 0 && !e.lease.lock.clock.Now().Before(e.start.Add(e.terms.trust))
}

// onWon calls wake when a quorum has confirmed e, in place of any earlier function. Wake must not block.
func (e *extension) onWon(wake func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.wake = wake
	e.wakeIfWon()
}

func (e *extension) wakeIfWon() {
	if e.wake == nil {
		return
	}
	if _, won := e.wonLocked(); won {
		e.wake()
		e.wake = nil
	}
}

// untilWon returns a context that also ends when a quorum has confirmed e.
func (e *extension) untilWon(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	e.onWon(cancel)
	return ctx, cancel
}

// shortestRenewalPause keeps the attempts just before a deadline from spinning.
const shortestRenewalPause = 5 * time.Millisecond

// renewalPause shortens the backoff of an extend, so that it leaves time for the next attempt.
func renewalPause(backoff, left time.Duration) time.Duration {
	return min(backoff, max(left/2, shortestRenewalPause), left)
}
