package redlock

// The drift formula, as users call it. internal/lease/validity.go has the formula and its reasons.

import (
	"time"

	"driftlock/clock"
	"driftlock/redlock/internal/lease"
)

// The defaults of a lock.
const (
	DefaultDriftPPB    = billion / 100 // a drift factor of 0.01, in parts per billion
	DefaultDriftBuffer = 2 * time.Millisecond
)

// Trust returns the validity of a lock with that TTL, with a drift factor in parts per billion and a drift buffer.
// Nodes get the TTL in whole milliseconds, so Trust first rounds ttl down to a whole millisecond.
// A negative TTL counts as 0.
func Trust(ttl time.Duration, factor int64, buffer time.Duration) time.Duration {
	return lease.TermsFor(ttl, factor, buffer).Validity
}

// DriftAllowance returns how much of a TTL a drift factor in parts per billion
// takes away: that share of ttl, rounded up, but never more than ttl.
func DriftAllowance(ttl time.Duration, factor int64) time.Duration {
	return lease.DriftAllowance(ttl, factor)
}

// DriftFactor is the inverse of [DriftAllowance]. It returns the smallest factor, in parts per billion, whose share of
// ttl is at least the allowance. A result of a billion or more means that nothing of the TTL would be left.
func DriftFactor(ttl, allowance time.Duration) int64 {
	// This is ⌈allowance·10⁹/ttl⌉. Reached divides without overflow, and rounds up.
	return clock.Ratio(max(1, int64(ttl)), billion).Reached(max(0, int64(allowance)))
}
