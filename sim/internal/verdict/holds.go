package verdict

import (
	"slices"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/scenario"
)

// What a pass does not show about a lock that reports its leases with Process.Holds alone. None of it is a violation.

// noteOverstated notes a deadline that the keys would not reach as they are now. Say a holder states a deadline of 10 s, and
// its keys expire at 9.9 s. A renewal at 3 s lets the run pass, but without that renewal the lock is trusted too long.
func (c *Checker) noteOverstated(grant *history.Event) {
	if c.hasLocker {
		return
	}
	l := c.leaseOf(grant)
	if arith.IsEndless(l.Deadline) {
		return
	}
	expires := c.excluded(l)
	excess := time.Duration(l.Deadline - expires)
	isLargest := grant.At < expires && excess > c.unchecked.Excess
	if isLargest && !c.upsetsLease(l) {
		c.unchecked.OverstatedKey, c.unchecked.Excess = l.Key, excess
	}
}

// upsetsLease reports whether a fault before a lease's deadline may have removed its keys, or made a clock jump or stop.
// No drift factor covers that.
func (c *Checker) upsetsLease(l *Lease) bool {
	return slices.ContainsFunc(c.sc.Faults, func(f scenario.Fault) bool {
		isOnServer := slices.ContainsFunc(c.sc.Nodes, func(n scenario.Node) bool { return n.Name == f.On })
		changesKeys := isOnServer && fault.Of(f.Kind).Has(fault.ChangesKeys)
		breaksClock := f.Kind != fault.Rate && fault.Of(f.Kind).Has(fault.ChangesClocks)
		isInvolved := int64(f.At) <= l.Deadline && (isOnServer || f.On == l.Client)
		return isInvolved && (changesKeys || breaksClock)
	})
}

// noteUnseenKey notes a key whose leases could be compared only with each other.
func (c *Checker) noteUnseenKey() {
	if c.hasLocker {
		return
	}
	isSeen := map[string]bool{}
	for i := range c.Leases {
		l := &c.Leases[i]
		isSeen[l.Key] = isSeen[l.Key] || c.areKeysKnown(l)
	}
	if i := slices.IndexFunc(c.Leases, func(l Lease) bool { return !isSeen[l.Key] }); i >= 0 {
		c.unchecked.UnseenKey = c.Leases[i].Key
	}
}
