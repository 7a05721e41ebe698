package sweep

// A run without a violation is evidence for a drift factor only if some holder relied on its lease until the end. A client
// that releases a lock of 10s after 1s passes with any factor, even 0. So a cell counts as held only if it has a lease that
// was held into the last tenth of its validity: with a validity of 9.8s, for at least 8.82s.
//
// This file decides that for one lease. All instants are nanoseconds of true time.

import (
	"slices"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/scenario"
)

// A deadlineCheck finds the leases of a run that have tested their deadline.
type deadlineCheck struct {
	scenario   *scenario.Scenario
	verdict    *invariants.Verdict
	ttlChanges []ttlChange // in the order of time

	hasMarkedWork bool // the run has a critical section or a tracked write

	// pausesExcuse says that a pause of its holder would excuse a lease that lasts too long. That is so for a lock that
	// reports no leases, unless the run has a tracked write, or a section under simtest.ForCorrectness.
	pausesExcuse bool
}

// A ttlChange is a request that has given a key a TTL on one server.
type ttlChange struct {
	key     string
	at, ttl int64
}

// lastTenth returns how near to the end of some time a holder must come.
func lastTenth(length int64) int64 { return length / 10 }

// isNearDeadline reports whether a lease was held into the last tenth of its validity. The TTL is 0 if it is not known.
func (c *deadlineCheck) isNearDeadline(lease *invariants.Lease, ttl time.Duration) bool {
	if arith.IsEndless(lease.Deadline) {
		return c.hasKeyExpired(lease)
	}
	if ttl == 0 && len(c.verdict.TTLs) > 0 {
		ttl = slices.Min(c.verdict.TTLs)
	}
	validity := lease.Deadline - lease.Granted
	if ttl > 0 {
		validity = min(validity, int64(ttl)) // renewals may have moved the deadline
	}
	heldUntil := min(lease.TrustEnds, int64(c.scenario.Until))
	return lease.Deadline-heldUntil <= lastTenth(validity)
}

// isTestedByWork is for a lease that no lock has reported. Only marked work can show that such a lease lasted too long.
func (c *deadlineCheck) isTestedByWork(lease *invariants.Lease) bool {
	if !c.hasMarkedWork || c.pausesExcuse && c.wasHolderPaused(lease) {
		return false
	}
	return c.isNearDeadline(lease, 0) || c.wasReleasedNearExpiry(lease)
}

// hasKeyExpired reports whether a key that existed at the grant of a lease has expired during the run.
func (c *deadlineCheck) hasKeyExpired(lease *invariants.Lease) bool {
	return slices.ContainsFunc(c.verdict.KeyLifetimes, func(key invariants.KeyLifetime) bool {
		existed := key.From <= lease.Granted && lease.Granted < key.To
		return existed && key.Ends == invariants.Expired && key.To < int64(c.scenario.Until)
	})
}

// wasReleasedNearExpiry reports whether the key of a lease was deleted in the last tenth of its latest TTL.
func (c *deadlineCheck) wasReleasedNearExpiry(lease *invariants.Lease) bool {
	for _, change := range slices.Backward(c.ttlChanges) {
		if change.key == lease.Key && change.at < lease.TrustEnds {
			left := change.at + change.ttl - lease.TrustEnds
			return lease.Released && left <= lastTenth(change.ttl)
		}
	}
	return false
}

// wasHolderPaused reports whether the holder of a lease was paused within one TTL before the lease ended.
func (c *deadlineCheck) wasHolderPaused(lease *invariants.Lease) bool {
	leaseEnds := min(lease.TrustEnds, int64(c.scenario.Until))
	longestTTL := int64(slices.Max(append([]time.Duration{time.Duration(c.scenario.Lock.TTL)}, c.verdict.TTLs...)))
	return slices.ContainsFunc(c.scenario.Faults, func(f scenario.Fault) bool {
		overlaps := int64(f.At) <= leaseEnds && int64(f.At+f.For) > leaseEnds-longestTTL
		return f.On == lease.Client && overlaps && fault.Of(f.Kind).ExcusesHolder()
	})
}
