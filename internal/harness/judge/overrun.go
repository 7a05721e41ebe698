package judge

import (
	"fmt"
	"slices"
	"time"

	"driftlock/internal/model/event"
	"driftlock/internal/model/fault"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/verdict"
)

// overruns returns the first marked work that went on after its client's lock had expired on the servers, as a
// violation. A sweep asks whether a lease is long enough, and that does not depend on whether a rival happened to ask.
func overruns(o *Outcome) []verdict.Violation {
	h := o.History
	for i := range h.All {
		e := &h.All[i]
		if e.Kind == history.Over {
			break
		}
		if !event.IsUnfencedWrite(e) && (e.Kind != history.Left || justPaused(&h.Scenario, e)) {
			continue
		}
		if l := expiredLease(o, e); l != nil {
			late := time.Duration(e.At - l.ExclusionEnds)
			text := fmt.Sprintf("%s still worked at %v, %v after its key %q had expired",
				l.Client, verdict.Near(e.At, int64(late)), verdict.Near(int64(late), int64(late)), l.Key)
			return []verdict.Violation{{
				Invariant: scenario.TrustedTooLong, At: e.At, Key: l.Key, Lease: l, Margin: -late, Text: text, Call: h.CallOf(e),
			}}
		}
	}
	return nil
}

// expiredLease returns the last lease of an event's client, if it has run out and the client has no other.
func expiredLease(o *Outcome, e *history.Event) (last *verdict.Lease) {
	for i := range o.Verdict.Leases {
		switch l := &o.Verdict.Leases[i]; {
		case l.Client != o.Scenario.Clients[e.Client].Name || l.Granted > e.At:
		case e.At <= max(l.ExclusionEnds, l.TrustEnds):
			return nil
		default:
			last = l
		}
	}
	if last == nil || !last.RanOut() {
		return nil
	}
	return last
}

// justPaused reports whether the client of an event has been paused within a TTL before it.
func justPaused(sc *scenario.Scenario, e *history.Event) bool {
	return slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool {
		stalls := f.On == sc.Clients[e.Client].Name && fault.Of(f.Kind).Has(fault.Stalls)
		return stalls && int64(f.At) <= e.At && e.At <= int64(f.At+f.For+sc.Lock.TTL)
	})
}
