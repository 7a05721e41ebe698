package coverage

import (
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
)

// A property doesn't learn the TTL from the code, as Check does. If its space has none, each scenario is drawn for some TTL
// of its own, and rivals ask for the lock when a key of that TTL would expire. Take marked work of 35s under a lock of 30s:
// in a scenario for a TTL of 1s, no rival may ask between 30s and 35s, and so the bug passes.
//
// This file notices that the code uses another TTL than its scenario. If marked work then lasts for more than half of the
// code's TTL, the property is inconclusive. Otherwise its summary only advises to set the TTL.

// noteUntimedTTL notes a run of a property whose code uses other TTLs than the one that its scenario was drawn for. No
// rival then asks as a key expires, so work can outlast its key unseen. A search needs no such note, because it learns
// the TTLs.
func (c *Coverage) noteUntimedTTL(t Test, o *outcome.Outcome) {
	used := o.Verdict.TTLs
	lacksTTL := t.DrawnFrom != nil && !t.DrawnFrom.HasTTL
	if lacksTTL && len(used) > 0 && !slices.Contains(used, time.Duration(o.Scenario.Lock.TTL)) {
		c.untimedTTL = slices.Min(used)
		if t.RequiresTTL {
			c.Locks.untimedLease = max(c.Locks.untimedLease, ttlOfLongWork(o))
		}
	}
}

// ttlOfLongWork returns the TTL of a key if marked work has gone on for over half of it, or else 0. A run does not count if
// a pause may have stretched brief work, or if the code tries to renew.
func ttlOfLongWork(o *outcome.Outcome) (long clock.Duration) {
	h := o.History
	isRenewal := func(e history.Event) bool { return e.Kind == history.Sent && e.Op == redlock.OpExtend }
	if hasPause(h) || renews(o) || slices.ContainsFunc(h.All, isRenewal) {
		return 0
	}
	ttls := map[int16]clock.Duration{} // by client: of the last key that it has set
	answeredAt := map[int16]int64{}    // by client: when it has learned that it has that key
	for i := range h.All {
		e := &h.All[i]
		from, isAnswered := answeredAt[e.Client]
		switch ttl, setsKey := target.LockTTL(e); {
		case setsKey:
			ttls[e.Client] = ttl
			delete(answeredAt, e.Client)
		case e.Kind == history.Granted, e.Kind == history.Received && !isAnswered:
			answeredAt[e.Client] = e.At
		case (e.Kind == history.Left || event.IsUnfencedWrite(e)) && isAnswered && clock.Duration(e.At-from) > ttls[e.Client]/2:
			long = max(long, ttls[e.Client])
		}
	}
	return long
}

func untimedLease(e *Evidence, _ Claim) *Inconclusive {
	return because(e.Locks.untimedLease > 0, "no rival was timed for the TTL of the lock", fmt.Sprintf("Marked work lasts for over "+
		"half of that, so give the space the TTL of the lock, as in TTL(%s).", prose.Literal(e.Locks.untimedLease)))
}
