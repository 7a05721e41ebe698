package invariants

import (
	"cmp"
	"fmt"
	"slices"

	"driftlock/redlock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// stale-write: each lock on a key has a higher fencing token than the one before, and a resource
// accepts no write of a holder after it has accepted one of a later holder.
//
// A lock is later than another if its attempt began after the other client had got its answer.
// If two attempts overlap, either may be the first.

// later reports whether the lock of l is later than that of o.
func later(c *Checker, l, o *Lease) bool {
	return c.leases.reported[o.lock].Granted <= c.leases.reported[l.lock].begun && o.lock < l.lock
}

func staleWrite(c *Checker) {
	leases := c.leases.reported
	for i := range leases {
		l := &leases[i]
		use := &c.keys[l.grant.Key]
		if l.fence <= 0 || l.fence > use.fence { // no earlier lease can have a token that is as high
			use.fence = max(use.fence, l.fence)
			continue
		}
		highest := int64(0) // the number that it should be above
		for j := range leases[:i] {
			if o := &leases[j]; o.grant.Key == l.grant.Key && (o.fence == l.fence || o.fence > l.fence && later(c, l, o)) {
				highest = max(highest, o.fence)
			}
		}
		if highest > 0 {
			c.report(Violation{Invariant: scenario.StaleWrite, At: l.Granted, Key: l.Key, Lease: l}, 1e9,
				"%s got the lock on %q at %v with fencing token %d, but an earlier lock had %d", l.Client, l.Key, l.Granted, uint64(l.fence), uint64(highest))
		}
	}
	lateWrites(c)
}

// A write is a client's write to a resource, or what the resource has done with it.
type write struct {
	*history.Event
	leases, asks int          // how many there were by then
	key          history.Text // the lock that protects the resource, see protects
	lease        *Lease       // the client's last lease of that lock, which may have ended; nil: none
	set          []*Lease     // lease, and the leases that were held with it; see heldWith and leaseSet
}

// lateWrites finds writes that a resource accepted after one of a later holder.
func lateWrites(c *Checker) {
	accepted := make(map[int16][]write) // by resource
	for _, w := range c.writes {
		if w.Kind != history.Stored {
			continue
		}
		name := c.sc.Place(int(w.Node))
		if w.Status != redlock.Done {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s refused a late write of %s, because its fencing token was too low", name, c.client(w.Event)))
			continue
		}
		w.set = leasesOfWriter(c, w.Event)
		for _, earlier := range slices.Backward(accepted[w.Node]) {
			if !slices.ContainsFunc(w.set, func(l *Lease) bool { return c.leases.reported[l.lock].Granted <= earlier.At }) {
				break // no later holder can have written before w had its locks
			}
			l, o := overtaken(c, &w, &earlier)
			if l == nil {
				continue
			}
			size, over := w.At-o.Granted, ""
			if late := w.At - l.TrustEnds; late > 0 {
				over = fmt.Sprintf(", %v after the lock of %s on %q had ended", arith.Near(late, late), l.Client, l.Key)
			}
			c.report(Violation{Invariant: scenario.StaleWrite, At: w.At, Key: l.Key, Lease: l, Other: o}, size,
				"%s accepted a write of %s at %v%s. %s had got the lock on %q at %v, and had already written", name, l.Client, w.At, over, o.Client, l.Key, o.Granted)
			break
		}
		accepted[w.Node] = append(accepted[w.Node], w)
	}
}

// overtaken returns a lease of w, and a later lease of the same key under which the earlier write was made. It returns
// nil if there is none, or if the lock on another key has put the two writes into their order.
func overtaken(c *Checker, w, earlier *write) (stale, newer *Lease) {
	for _, l := range w.set {
		o := leaseOn(l.grant.Key, earlier.set)
		if o == nil {
			continue
		}
		areValid := earlier.At < o.TrustEnds && w.At < l.TrustEnds
		areInOrder := later(c, l, o) && o.TrustEnds <= l.Granted
		if areValid && areInOrder {
			return nil, nil
		}
		if stale == nil && later(c, o, l) {
			stale, newer = l, o
		}
	}
	return stale, newer
}

// leasesOfWriter returns the leases under which a write was sent that a resource has accepted: the last one of its
// process, and those that were held with it.
func leasesOfWriter(c *Checker, stored *history.Event) []*Lease {
	sent := cmp.Or(c.request(history.Wrote, stored), stored)
	from, _ := slices.BinarySearchFunc(c.writes, sent.At, func(w write, at int64) int { return cmp.Compare(w.At, at) })
	w := c.writes[from+slices.IndexFunc(c.writes[from:], func(w write) bool { return w.Event == sent })]
	leases := c.leases.reported[:w.leases]
	last := lastLease(leases, func(l *Lease) bool { return event.ProcessOf(&l.grant) == event.ProcessOf(w.Event) })
	if last == nil {
		return nil
	}
	return heldWith(last, leases, w.At)
}
