package invariants

import (
	"fmt"
	"slices"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// This file checks the invariant stale-write for resources that the scenario does not declare. A late write alone does no harm,
// so it takes a rival. If c1's lease ends at 10s, c2 acquires and writes at 11s, and c1 writes at 12s, the violation is:
//
//	c1 wrote to stock at 12s, 2s after its lock on "k" had ended. c2 had got the lock and written to it at 11s
//
// A write is stale if its client did not have the lock, and another client that writes to the same resource
//
//   - had the lock at that time, or
//   - had got the lock later, and had already written, or
//   - had got the lock later, and was still at work: it had not released the lock, and wrote afterwards.
//
// A write with a fencing token needs no lock, because the resource compares the tokens. It is stale only if
// the later holder has written with the same token. One that a host has made for a request may have been on its way
// for long, and the host may compare tokens, so it is stale only if the later holder had already written.

// second is the precision of the times in the violation's text, of which three digits are shown.
const second = int64(time.Second)

func writeWithoutLock(c *Checker) {
	writes := slices.DeleteFunc(slices.Clone(c.writes), func(w write) bool { return !event.IsWrite(w.Event) })
	if len(writes) == 0 {
		return
	}
	asks := newAskLists(c)
	all := map[holder][]*write{}
	for i := range writes {
		writes[i].findLock(c, asks.before(c, &writes[i]))
		writer := holder{writes[i].resource(), writes[i].Client}
		all[writer] = append(all[writer], &writes[i])
	}
	for i := range writes {
		if w := &writes[i]; c.index.leaseDuring(w.Event, w.key) == nil {
			unlockedWrite{checker: c, write: w, all: all}.check()
		}
	}
	noteUnjudged(c, writes)
}

// An unlockedWrite is a write whose client doesn't have the lock that should protect it.
type unlockedWrite struct {
	checker *Checker
	write   *write
	all     map[holder][]*write // of the run, by resource and client
}

// check reports the write once, if it is stale under its own key, or under another that its client has held together with that.
func (u unlockedWrite) check() {
	c, w := u.checker, u.write
	if u.reportIfStale() {
		return
	}
	for _, l := range w.leaseSet(c) {
		if l == w.lease || c.index.leaseDuring(w.Event, l.grant.Key) != nil {
			continue
		}
		underOtherKey, _ := w.under(c, l.grant.Key)
		if (unlockedWrite{c, &underOtherKey, u.all}).reportIfStale() {
			return
		}
	}
}

// reportIfStale compares the write with each lease of a rival, and with that rival's writes to the same resource.
func (u unlockedWrite) reportIfStale() (isStale bool) {
	c, w := u.checker, u.write
	since := w.At
	if w.lease != nil {
		since = w.lease.Granted
	}
	leases := leasesBetween(c.Leases, since, w.At)
	for i := range leases {
		rival := &leases[i]
		if !u.isContestedBy(rival) {
			continue
		}
		for _, ofRival := range u.all[holder{w.resource(), rival.grant.Client}] {
			other, isUnderKey := ofRival.under(c, rival.grant.Key)
			if !isUnderKey || u.isKeptApartFrom(&other) {
				continue
			}
			if how := u.conflict(rival, &other); how != "" {
				u.report(rival, how)
				return true
			}
		}
	}
	return false
}

// isContestedBy reports whether a lease is another client's on the same lock, and is held during the write or has followed the
// writer's own lease.
func (u unlockedWrite) isContestedBy(rival *Lease) bool {
	w := u.write
	isSameLock := w.key == 0 || rival.grant.Key == w.key // a client that has never asked for a lock conflicts with any
	if rival.grant.Client == w.Client || !isSameLock || rival.Granted > w.At {
		return false
	}
	return u.isDuring(rival) || w.lease != nil && rival.Granted >= w.lease.Granted
}

func (u unlockedWrite) isDuring(rival *Lease) bool {
	return u.write.needsLock() && u.write.At < rival.TrustEnds
}

// isKeptApartFrom reports whether something else orders the two writes: their fencing tokens, or a further lock that both
// clients have when they write.
func (u unlockedWrite) isKeptApartFrom(other *write) bool {
	c, w := u.checker, u.write
	if w.fenced() && other.token() != w.token() {
		return true
	}
	return slices.ContainsFunc(leasesBetween(c.Leases, w.At-writeTime, w.At), func(l Lease) bool {
		return c.index.leaseDuring(w.Event, l.grant.Key) != nil && c.index.leaseDuring(other.Event, l.grant.Key) != nil
	})
}

// conflict says how a rival's lease and one of its writes make the write stale, or returns "".
func (u unlockedWrite) conflict(rival *Lease, other *write) string {
	w := u.write
	switch {
	case u.isDuring(rival):
		return rival.Client + " had the lock then"
	case other.lease != rival:
		return ""
	case other.At < w.At:
		return fmt.Sprintf("%s had got the lock and written to it at %v", rival.Client, arith.Near(other.At, second))
	case rival.dropped > w.At && w.needsLock(): // the rival is still at work
		return fmt.Sprintf("%s had got the lock at %v, and wrote to it at %v",
			rival.Client, arith.Near(rival.Granted, second), arith.Near(other.At, second))
	}
	return ""
}

// report adds the violation. How says what the rival has done under the lease other.
func (u unlockedWrite) report(other *Lease, how string) {
	c, w := u.checker, u.write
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
	c.report(v, second, "%s wrote to %s at %v, %s. %s", c.client(w.Event), c.h.Text(w.resource()), w.At, lock, how)
}

// leaseSet returns w.set, which it finds on first use, because only a run with a write that lacks its lock needs it.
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
