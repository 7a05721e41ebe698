package invariants

// How the text of a violation describes a lease.

import (
	"cmp"
	"fmt"
	"sort"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

// grantedFrom says which nodes had a lock's key when it was granted, and when that was, such as " from A and B at 5s". It adds
// the last extension up to the instant at which the violation began. It rounds to three digits of size.
func grantedFrom(c *Checker, l *Lease, began, size int64) string {
	text := fmt.Sprintf(" at %v", arith.Near(l.Granted, size))
	nodes := cmp.Or(c.promises.backers(l), Keepers(c.sc, c.keyLog.ofOwner(l.grant.Owner), l.Owner, l.Key, l.Granted))
	if nodes != "" {
		text = " from " + nodes + text
	}
	if e := lastExtension(c.h, l, began); e != nil {
		text += fmt.Sprintf(" (extended at %v)", arith.Near(e.At, size))
	}
	return text
}

// lastExtension returns the last extension of a lease up to an instant at which the lease is trusted, or nil.
func lastExtension(h *history.History, l *Lease, until int64) *history.Event {
	later := sort.Search(len(h.All), func(i int) bool { return h.All[i].At > until })
	for i := later - 1; i >= 0 && h.All[i].At > l.Granted; i-- {
		e := &h.All[i]
		isOfLease := e.Client == l.grant.Client && e.Key == l.grant.Key && e.Owner == l.grant.Owner
		if isOfLease && e.Kind == history.Extended {
			return e
		}
	}
	return nil
}

// atLeast returns "at least " if the end of the run may have cut a violation short, and otherwise "". A holder that stops
// at 9 s because the run ends might have trusted its lock until the deadline at 11 s.
func atLeast(sc *scenario.Scenario, trustEnds, deadline int64) string {
	if int64(sc.Until) <= trustEnds && trustEnds < deadline {
		return "at least "
	}
	return ""
}
