package invariants

import (
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
)

// This file finds the lock that should protect a write to a resource, which the code doesn't name. Say that c1 takes "worker:c1",
// which nobody else wants, and "invoice", which c2 wants too, and then writes. The write is judged against "invoice".

// findLock sets the key and the lease of a write.
func (w *write) findLock(c *Checker, asks clientAsks) {
	w.key = protects(c, w, asks)
	w.lease = latest(c, w, w.key)
	if followsSection(c, w) {
		w.key, w.lease = 0, nil
	}
}

// followsSection reports whether a write belongs to later work than the section of its lease: its read also came after that.
func followsSection(c *Checker, w *write) bool {
	l, read := w.lease, event.ReadStep(w.Event)
	isEndedSection := l != nil && l.grant.Kind == history.Entered && l.Released
	return isEndedSection && read != 0 && c.h.Event(read).At >= l.TrustEnds
}

// protects returns the key of the lock that should protect a write, or 0 if its client has never asked
// for a lock. The history does not say which lock that is. So it is the first of these that exists:
//
//  1. a lock that other clients want too, and that the client has
//  2. a lock that other clients want too, and that ended before the client released it
//  3. any lock that the client has
//  4. any lock that the process has asked for
//
// If there are several of one kind, it is the one that was asked for last. Its rivals may share only a key that was held
// with it, so see also heldWith.
func protects(c *Checker, w *write, asks clientAsks) history.Text {
	own := func(a *history.Event) bool {
		return !asks.hasOwn || event.ProcessOf(a) == event.ProcessOf(w.Event) // or it works under the locks of its client
	}
	has := func(a *history.Event) bool { return c.index.leaseDuring(w.Event, a.Key) != nil }
	lost := func(a *history.Event) bool { // and not released before the write, which takes a while
		l := latest(c, w, a.Key)
		return l != nil && l.dropped >= w.At
	}
	for _, kind := range []struct {
		among []*history.Event
		is    func(*history.Event) bool
	}{
		{asks.contended, func(a *history.Event) bool { return own(a) && has(a) }},
		{asks.contended, func(a *history.Event) bool { return own(a) && lost(a) }},
		{asks.all, has},
		{asks.all, own},
	} {
		for _, a := range slices.Backward(kind.among) {
			if kind.is(a) {
				return a.Key
			}
		}
	}
	return 0
}

// latest returns the last lease on a key that the writing client had got, or nil.
func latest(c *Checker, w *write, key history.Text) *Lease {
	for _, l := range slices.Backward(c.index.leasesUntil(w.Event, key)) {
		if l.inferred || l.position < w.leases { // a grant may follow the write within one instant
			return l.Lease
		}
	}
	return nil
}
