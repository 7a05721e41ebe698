package invariants

import (
	"slices"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

// What a pass does not show about a lock that reports its leases with Process.Holds alone. None of it is a violation.

// noteOverstated notes a deadline that the keys would not reach as they are now. Say a holder states a deadline of 10 s, and
// its keys expire at 9.9 s. A renewal at 3 s lets the run pass, but without that renewal the lock is trusted too long.
func noteOverstated(c *Checker, grant *history.Event) {
	if c.attempts.hasLocker {
		return
	}
	l := c.leases.newestOf(grant)
	if arith.IsEndless(l.Deadline) {
		return
	}
	expires := c.exclusion.end(l)
	excess := time.Duration(l.Deadline - expires)
	isLargest := grant.At < expires && excess > c.unchecked.Excess
	if isLargest && !upsetsLease(c.sc, l) {
		c.unchecked.OverstatedKey, c.unchecked.Excess = l.Key, excess
	}
}

// upsetsLease reports whether a fault before a lease's deadline may have removed its keys, or made a clock jump or stop.
// No drift factor covers that.
func upsetsLease(sc *scenario.Scenario, l *Lease) bool {
	return slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool {
		isOnServer := slices.ContainsFunc(sc.Nodes, func(n scenario.Node) bool { return n.Name == f.On })
		changesKeys := isOnServer && fault.Of(f.Kind).Has(fault.ChangesKeys)
		breaksClock := f.Kind != fault.Rate && fault.Of(f.Kind).Has(fault.ChangesClocks)
		isInvolved := int64(f.At) <= l.Deadline && (isOnServer || f.On == l.Client)
		return isInvolved && (changesKeys || breaksClock)
	})
}

// noteUnseenKey notes a key whose leases could be compared only with each other.
func noteUnseenKey(c *Checker) {
	if c.attempts.hasLocker {
		return
	}
	isSeen := map[string]bool{}
	for i := range c.leases.reported {
		l := &c.leases.reported[i]
		isSeen[l.Key] = isSeen[l.Key] || c.exclusion.areKeysKnown(l)
	}
	if i := slices.IndexFunc(c.leases.reported, func(l Lease) bool { return !isSeen[l.Key] }); i >= 0 {
		c.unchecked.UnseenKey = c.leases.reported[i].Key
	}
}
