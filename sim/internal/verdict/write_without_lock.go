package verdict

import (
	"fmt"
	"slices"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/scenario"
)

// writeWithoutLock finds stale writes to resources that the scenario does not declare. A write is stale
// if its client did not have the lock, and another client that writes to the same resource
//
//   - had the lock at that time, or
//   - had got the lock later, and had already written, or
//   - had got the lock later, and was still at work: it had not released the lock, and wrote afterwards.
//
// A write with a fencing token needs no lock, because the resource compares the tokens. It is stale only if
// the later holder has written with the same token. One that a host has made for a request may have been on its way
// for long, and the host may compare tokens, so it is stale only if the later holder had already written.
func writeWithoutLock(c *Checker) {
	writes := slices.DeleteFunc(slices.Clone(c.writes), func(w write) bool { return !event.IsWrite(w.Event) })
	if len(writes) == 0 {
		return
	}
	asks := newAskLists(c)
	for i := range writes {
		w := &writes[i]
		w.key = protects(c, w, asks.before(c, w))
		w.lease = latest(c, w, w.key)
		if followsSection(c, w) {
			w.key, w.lease = 0, nil
		}
	}
	for i := range writes {
		if w := &writes[i]; c.leaseDuring(w.Event, w.key) == nil {
			compareUnderEachKey(c, w, writes)
		}
	}
	noteUnjudged(c, writes)
}

// leaseSet returns w.set, which it finds on first use. That takes a search of all leases, and is needed only in a run
// with a write that lacks its lock.
func (w *write) leaseSet(c *Checker) []*Lease {
	if w.set == nil && w.lease != nil {
		w.set = heldWith(w.lease, c.Leases, w.At)
	}
	return w.set
}

// under returns the write as one that the lock on a key protects, or false if that key is not of its set.
func (w *write) under(c *Checker, key history.Text) (write, bool) {
	if key == w.key {
		return *w, true
	}
	lease := leaseOn(key, w.leaseSet(c))
	other := *w
	other.key, other.lease = key, lease
	return other, lease != nil
}

// compareUnderEachKey reports a write without its lock once, if it is stale under any key of its set.
func compareUnderEachKey(c *Checker, w *write, writes []write) {
	if compareWrites(c, w, writes) {
		return
	}
	for _, l := range w.leaseSet(c) {
		if l == w.lease || c.leaseDuring(w.Event, l.grant.Key) != nil {
			continue
		}
		if other, _ := w.under(c, l.grant.Key); compareWrites(c, &other, writes) {
			return
		}
	}
}

// followsSection reports whether a write belongs to later work than the section of its lease: its read also came after that.
func followsSection(c *Checker, w *write) bool {
	l, read := w.lease, event.ReadStep(w.Event)
	isEndedSection := l != nil && l.grant.Kind == history.Entered && l.Released
	return isEndedSection && read != 0 && c.h.Event(read).At >= l.TrustEnds
}

// fenced reports whether a write to a resource that the scenario does not declare has a fencing token.
func (w write) fenced() bool { return event.IsFencedWrite(w.Event) }

func (w write) resource() history.Text { return event.Resource(w.Event) }
func (w write) token() uint64          { return event.FencingToken(w.Event) }

// needsLock reports whether a write must come while its client has the lock.
func (w write) needsLock() bool { return !w.fenced() && !event.ByHandler(w.Event) }

// noteUnjudged lists the resources whose writers never had a lock that the simulator knows, and never read.
func noteUnjudged(c *Checker, writes []write) {
	settled := map[history.Text]bool{}
	for _, w := range writes {
		settled[w.resource()] = settled[w.resource()] || w.lease != nil || event.ReadStep(w.Event) != 0
	}
	for _, w := range writes {
		if !settled[w.resource()] {
			settled[w.resource()] = true
			c.Unjudged = append(c.Unjudged, c.h.Text(w.resource()))
		}
	}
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
	has := func(a *history.Event) bool { return c.leaseDuring(w.Event, a.Key) != nil }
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
	for _, l := range slices.Backward(c.leasesUntil(w.Event, key)) {
		if l.inferred || l.position < w.leases { // a grant may follow the write within one instant
			return l.Lease
		}
	}
	return nil
}

// compareWrites reports a write without the lock if it is stale: another client has the lock, or
// had got it later. That client writes to the same resource, and no other lock
// keeps the two apart.
func compareWrites(c *Checker, w *write, writes []write) (isStale bool) {
	for i := range c.Leases {
		l := &c.Leases[i]
		if l.grant.Client == w.Client || w.key != 0 && l.grant.Key != w.key || l.Granted > w.At {
			continue
		}
		isHeld := w.At < l.TrustEnds && w.needsLock()
		isLater := w.lease != nil && l.Granted >= w.lease.Granted
		if !isHeld && !isLater {
			continue
		}
		for j := range writes {
			if o := &writes[j]; o.resource() != w.resource() || o.Client != l.grant.Client {
				continue
			}
			o, isUnderKey := writes[j].under(c, l.grant.Key)
			if !isUnderKey {
				continue
			}
			if tokensDiffer := w.fenced() && o.token() != w.token(); tokensDiffer || keptApart(c, w, &o) {
				continue
			}
			if isHeld {
				reportWrite(c, w, l, l.Client+" had the lock then")
				return true
			}
			if o.lease != l {
				continue
			}
			if o.At < w.At {
				reportWrite(c, w, l, fmt.Sprintf("%s had got the lock and written to it at %v",
					l.Client, arith.Near(o.At, 1e9)))
				return true
			}
			if stillWorks := l.dropped > w.At; stillWorks && w.needsLock() {
				reportWrite(c, w, l, fmt.Sprintf("%s had got the lock at %v, and wrote to it at %v",
					l.Client, arith.Near(l.Granted, 1e9), arith.Near(o.At, 1e9)))
				return true
			}
		}
	}
	return false
}

// keptApart reports whether both clients have the lock on one key when they write, if not at
// the same time.
func keptApart(c *Checker, w, o *write) bool {
	return slices.ContainsFunc(c.Leases, func(l Lease) bool {
		return c.leaseDuring(w.Event, l.grant.Key) != nil && c.leaseDuring(o.Event, l.grant.Key) != nil
	})
}

func reportWrite(c *Checker, w *write, other *Lease, how string) {
	if w.fenced() {
		how += fmt.Sprintf(", with the same fencing token, %d", w.token())
	}
	lock := fmt.Sprintf("without the lock on %q", other.Key)
	if l := w.lease; l != nil {
		ended := "its lock on %q had ended"
		if l.Released {
			ended = "it had released its lock on %q"
		} else if l.overtook {
			ended = "its lock on %q had been deleted by a late release, which it had sent before it got that lock"
		}
		lock = fmt.Sprintf("%v after "+ended, arith.Near(w.At-l.TrustEnds, w.At-l.TrustEnds), other.Key)
	}
	v := Violation{Invariant: scenario.StaleWrite, At: w.At, Key: other.Key, Lease: w.lease, Other: other}
	v.Call = c.callOf(w.Event)
	c.report(v, 1e9, "%s wrote to %s at %v, %s. %s", c.client(w.Event), c.h.Text(w.resource()), w.At, lock, how)
}
