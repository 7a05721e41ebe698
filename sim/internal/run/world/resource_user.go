package world

import (
	"context"

	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
)

// This file decides on whose behalf a resource is used. Say that c1 holds a lock, and sends an order through a gateway to a
// storage host, whose handler writes to the resource. The write must be checked against the lock of c1, because neither the
// gateway nor the host has ever used a lock.

// serving returns the request that the calling goroutine is handling, or nil. If that request came through proxies, it
// returns the original one. A sender counts as a proxy if it was handling a request itself, and has never used a lock.
func (w *World) serving(ctx context.Context) *Request {
	r := w.driver.Serving(ctx)
	for r != nil && r.For != nil && !w.hasLocked(r.From.client.ID) {
		r = r.For
	}
	return r
}

// lockers are the clients that have used a lock so far.
type lockers struct {
	clients uint64 // a bit for each
	events  int    // how much of the history has been searched
}

// hasLocked reports whether a client has used a lock so far.
func (w *World) hasLocked(client int) bool {
	l, h := &w.resources.lockers, &w.History
	for ; l.events < h.Len(); l.events++ {
		if e := &h.All[l.events]; w.usesLock(e) {
			l.clients |= 1 << e.Client
		}
	}
	return l.clients>>client&1 == 1
}

// usesLock reports whether an event shows that its client uses a lock.
func (w *World) usesLock(e *history.Event) bool {
	switch h := &w.History; e.Kind {
	case history.Wanted, history.Granted:
		return true
	case history.Entered: // a critical section implies a lock, but one on a host may only check the lock of its callers
		return !h.Scenario.Clients[e.Client].Host
	case history.Executed:
		return e.Client >= 0 && lockop.Acquires(e.Op) && w.rules.IsLockKey(h.Text(e.Key))
	}
	return false
}
