package invariants

import (
	"time"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// overrun finds the first marked work that went on after its client's lock had expired on the servers. A sweep asks
// whether a lease is long enough, and that does not depend on whether a rival happened to ask.
func overrun(c *Checker) {
	for i := 0; i < len(c.h.All) && c.h.All[i].Kind != history.Over; i++ {
		e := &c.h.All[i]
		leaves := e.Kind == history.Left && !c.isExcused(scenario.TrustedTooLong, suspect{client: e.Client, from: e.At})
		if !leaves && !event.IsUnfencedWrite(e) {
			continue
		}
		if l := expiredLease(c, e); l != nil {
			late := time.Duration(e.At - l.ExclusionEnds)
			v := Violation{Invariant: scenario.TrustedTooLong, At: e.At, Key: l.Key, Lease: l, Margin: -late, Call: c.callOf(e)}
			c.report(v, int64(late), "%s still worked at %v, %v after its key %q had expired", l.Client, e.At, late, l.Key)
			return
		}
	}
}

// expiredLease returns the last lease of an event's client, if it has run out and the client has no other.
func expiredLease(c *Checker, e *history.Event) *Lease {
	isOwn := func(l *Lease) bool { return l.Client == c.client(e) && l.Granted <= e.At }
	covers := func(l *Lease) bool { return isOwn(l) && e.At <= max(l.ExclusionEnds, l.TrustEnds) }
	if lastLease(leasesBetween(c.Leases, e.At, e.At), covers) != nil {
		return nil
	}
	last := lastLease(leasesBetween(c.Leases, 0, e.At), isOwn)
	if last == nil || !last.RanOut() {
		return nil
	}
	return last
}
