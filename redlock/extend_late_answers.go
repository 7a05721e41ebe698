package redlock

// An answer to an extend may come after its attempt has stopped waiting. It still counts: see lease.Extension.
// This file takes such answers to the lease, and wakes the caller when they make a quorum.

import (
	"context"

	"driftlock/redlock/internal/lease"
)

// An extension is the attempts of one Extend, or those of a watch until one succeeds.
type extension struct {
	state   *tokenState
	run     runner // for what follows a loss: the release may wait behind a flood, and must not keep a renewal's slot
	hurried bool   // its watch has skipped a backoff for it; guarded by the mutex of that watch

	// The first call that joins sets these. They don't change afterwards.
	lock  *core
	terms terms

	// The mutex of state guards these.
	pool lease.Extension
	wake func() // is called once, when the pool has a quorum
}

// extensionKey is the context key under which a watch passes its extension through a Locker.
type extensionKey struct{}

func (l *core) newExtension(s *tokenState, t terms) *extension {
	return &extension{state: s, run: atOnce, lock: l, terms: t, pool: lease.NewExtension(l.via(s), t.Terms)}
}

// joinExtension returns the extension for a call that starts now. That is the one of its watch, unless a wrapper
// of the lock has changed the arguments.
func (l *core) joinExtension(ctx context.Context, s *tokenState, t terms) *extension {
	if e, _ := ctx.Value(extensionKey{}).(*extension); e != nil && e.state == s {
		s.mu.Lock()
		defer s.mu.Unlock()
		if e.lock == nil {
			e.lock, e.terms, e.pool = l, t, lease.NewExtension(l.via(s), t.Terms)
		}
		if e.lock == l && e.terms == t {
			return e
		}
	}
	return l.newExtension(s, t)
}

// Confirm records the yes of a node.
func (e *extension) Confirm(node int) {
	e.state.mu.Lock()
	e.pool.Confirm(node)
	e.unlockAndWake()
}

// outdated reports whether the deadline that e could give has passed. A longer TTL may still hold the lock.
func (e *extension) outdated() bool {
	e.state.mu.Lock()
	defer e.state.mu.Unlock()
	return e.pool.Attempts() > 0 && e.pool.Outdated(e.state.now())
}

// won reports whether the pooled answers are a quorum that is still of use.
func (e *extension) won() bool {
	e.state.mu.Lock()
	defer e.state.mu.Unlock()
	return e.wonLocked()
}

func (e *extension) wonLocked() bool {
	v := e.state.lease.Pooled(&e.pool)
	return v.Won() && !e.pool.Outdated(e.state.now())
}

// onWon calls wake when a quorum has confirmed e, in place of any earlier function. Wake must not block.
func (e *extension) onWon(wake func()) {
	e.state.mu.Lock()
	e.wake = wake
	e.unlockAndWake()
}

func (e *extension) unlockAndWake() {
	wake := func() {}
	if e.wake != nil && e.wonLocked() {
		wake, e.wake = e.wake, nil
	}
	e.state.mu.Unlock()
	wake()
}

// untilWon returns a context that also ends when a quorum has confirmed e.
func (e *extension) untilWon(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	e.onWon(cancel)
	return ctx, cancel
}
