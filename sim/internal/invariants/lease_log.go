package invariants

import (
	"iter"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// This file follows the leases that locks report, and ends the holder's trust in each. With a TTL of 10s and perfect clocks:
//
//	0s  Acquire returns to c1   a Lease begins, which c1 trusts until its deadline at 9.9s
//	3s  c1 extends the lock     the same Lease now lasts until 12.9s
//	5s  c1 calls Release        trust ends at 5s

// A leaseLog has the reported leases of one history.
type leaseLog struct {
	input                // has the history (h), its scenario (sc), and the machines (clients, nodes)
	owners   []owner     // by owner value: its newest lease
	attempts *attemptLog // says when a client began to ask for a lease

	reported []Lease // in the order in which they were granted
}

// ofOwner yields the leases that locks have reported with an owner value, the newest first.
func (log *leaseLog) ofOwner(owner history.Text) iter.Seq[*Lease] {
	return func(yield func(*Lease) bool) {
		for n := log.owners[owner].lease; n > 0; n = log.reported[n-1].before {
			if !yield(&log.reported[n-1]) {
				return
			}
		}
	}
}

// newestOf returns the newest lease of an event's client and owner value, or nil.
func (log *leaseLog) newestOf(e *history.Event) *Lease {
	for l := range log.ofOwner(e.Owner) {
		if l.grant.Key == e.Key && l.grant.Client == e.Client {
			return l
		}
	}
	return nil
}

// noteGrant notes until when a client trusts a lock that it has got or extended, and reports whether that begins a lease.
// Current is the client's newest lease with the event's owner value, or nil.
//
// If trust had ended before an extension, that begins another lease: from now on the holder trusts a lock that was over.
// So does the first extension by a client that got the token from another, because it has another clock.
func (log *leaseLog) noteGrant(e *history.Event, current *Lease) (isNew bool) {
	l, of := current, &log.owners[e.Owner]
	isNew = e.Kind == history.Granted || l == nil || e.At >= l.TrustEnds
	if isNew {
		log.reported = append(log.reported, log.newLease(e))
		l = &log.reported[len(log.reported)-1]
		l.before, of.lease = of.lease, len(log.reported)
	}
	l.Deadline = max(l.Deadline, deadlineOf(&log.input, l, e, of))
	l.TrustEnds = l.Deadline
	return isNew
}

func (log *leaseLog) newLease(e *history.Event) Lease {
	l := Lease{Client: log.client(e), Key: log.h.Text(e.Key), Owner: log.h.Text(e.Owner), Granted: e.At, grant: *e}
	l.lock, l.begun, l.dropped = len(log.reported), e.At, scenario.Never
	if a := log.attempts.newestOf(e.Owner); a.Event != nil {
		l.begun = a.At
	}
	if e.Kind == history.Extended {
		isOfLock := func(o *Lease) bool { return o.grant.Owner == e.Owner && o.grant.Key == e.Key }
		if o := lastLease(log.reported, isOfLock); o != nil {
			l.lock = o.lock
		}
	}
	return l
}

func (log *leaseLog) noteFenced(e *history.Event) {
	if l := log.newestOf(e); l != nil {
		l.fence = int64(event.FencingToken(e))
	}
}

func (log *leaseLog) endTrust(e *history.Event) {
	switch e.Kind {
	case history.Over: // all code stops
		log.endTrustWhere(e, func(l *Lease) bool { return arith.IsEndless(l.Deadline) })
	case history.Ended, history.Faulted, history.Killed:
		if log.exits(e) {
			log.endTrustWhere(e, func(l *Lease) bool { return l.grant.Client == e.Client })
		}
	default:
		log.endTrustOfOwner(e)
	}
}

func (log *leaseLog) endTrustWhere(e *history.Event, ends func(*Lease) bool) {
	for i := range log.reported {
		if l := &log.reported[i]; ends(l) {
			l.endBy(e)
		}
	}
}

// endTrustOfOwner is endTrust for a release or a loss. A client that got the token from another may release it. Then trust
// ends in all leases of that lock.
func (log *leaseLog) endTrustOfOwner(e *history.Event) {
	own := log.newestOf(e)
	for l := range log.ofOwner(e.Owner) {
		mine := l.grant.Client == e.Client
		isOwnLease := mine && l.grant.Key == e.Key // a client may store one value in several keys
		isReleased := own != nil && e.Kind == history.Releasing && l.lock == own.lock
		if isOwnLease || isReleased || own == nil {
			l.endBy(e)
		}
	}
}
