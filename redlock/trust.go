package redlock

// How long a holder may trust a lock: T − ⌈T·f⌉ − b.
//
// A key lives for the TTL T on the clock of its server. The holder counts on its
// own clock, from before it sent the first request, and must stop before the key
// can end. Both clocks may be wrong, so it trusts a little less than T:
//
//   - ⌈T·f⌉ covers what grows with the TTL, because two clocks run at different
//     speeds. f is the drift factor.
//   - b covers errors that are the same for every TTL: Redis counts whole
//     milliseconds. b is the drift buffer.
//
// Which factor is enough? Say that no clock gains or loses more than E while a
// lock is held. In the worst case the server's clock gains E, so that the key ends
// E early, and the holder's clock loses E, so that it stops E late. The holder must
// give up both: T·f ≥ 2·E, so f = 2·E/T, which is DriftFactor(T, 2*E). The proof,
// and what no factor covers, is in docs/drift-math.md.
//
// Factors are parts per billion, and everything is rounded to the safe side in
// whole numbers: a float may differ between machines.

import (
	"time"

	"driftlock/clock"
	"driftlock/internal/lock/defaults"
)

// The defaults of a lock.
const (
	DefaultDriftPPB    = billion / 100 // a drift factor of 0.01, in parts per billion
	DefaultDriftBuffer = 2 * time.Millisecond
)

// Trust returns how long a holder trusts a lock of that TTL, with a drift factor
// in parts per billion and a drift buffer. Nodes get the TTL in whole
// milliseconds, so the rest of it does not count.
func Trust(ttl time.Duration, factor int64, buffer time.Duration) time.Duration {
	ttl = ttl.Truncate(time.Millisecond)
	return ttl - DriftAllowance(ttl, factor) - buffer
}

// DriftAllowance returns how much of a TTL a drift factor in parts per billion
// takes away: ⌈T·f⌉, but never more than T.
func DriftAllowance(ttl time.Duration, factor int64) time.Duration {
	ttl, f := max(0, ttl), time.Duration(min(factor, billion))
	seconds, rest := ttl/billion, ttl%billion // the product of ttl and f has too many digits
	return seconds*f + (rest*f+billion-1)/billion
}

// DriftFactor is the inverse of DriftAllowance: the smallest factor f, in parts per
// billion, with T·f at least the allowance. With 10⁹ or more, nothing of the TTL is left.
func DriftFactor(ttl, allowance time.Duration) int64 {
	// This is ⌈allowance·10⁹/ttl⌉. Reached divides without overflow, and rounds up.
	return clock.Ratio(max(1, int64(ttl)), billion).Reached(max(0, int64(allowance)))
}

// terms are the durations for one call. They follow from its TTL and the options of the lock.
type terms struct {
	ttl     time.Duration // in whole milliseconds, as the nodes get it
	trust   time.Duration // from the start of an attempt, before it sends anything, to the deadline
	timeout time.Duration // how long to wait for a node
	outage  time.Duration // how long to try while no quorum answers in time
	maxWait time.Duration // how long an attempt waits at the gate
}

// maxTTL is far more than makes sense, and far less than makes times overflow.
const maxTTL = 365 * 24 * time.Hour

// terms returns the durations for a call with this TTL, or an error if it is too short or too long.
func (c *config) terms(ttl time.Duration) (terms, error) {
	t := terms{ttl: ttl.Truncate(time.Millisecond), trust: Trust(ttl, c.factor, c.buffer), timeout: c.nodeTimeout(ttl), outage: c.outage}
	if t.outage < 0 {
		t.outage = 2 * t.timeout
	}
	if ttl > maxTTL {
		return t, badArgument("TTL %v is too long; use at most %v", ttl, maxTTL)
	}
	if needed := max(c.minValidity, 1); t.trust < needed {
		return t, badArgument("TTL %v is too short; use at least %v", ttl, c.leastTTL(needed))
	}
	return t, nil
}

// leastTTL returns the shortest TTL, in whole milliseconds, that is trusted for at least
// validity.
func (c *config) leastTTL(validity time.Duration) time.Duration {
	// T − T·f − b ≥ validity means T ≥ (validity + b) / (1 − f). Reached divides and rounds up.
	trusted := clock.Ratio(max(1, billion-c.factor), billion) // 1 − f
	return (time.Duration(trusted.Reached(int64(validity+c.buffer))) + time.Millisecond - 1).Truncate(time.Millisecond)
}

// nodeTimeout returns how long a call waits for a node, see WithNodeTimeout.
func (c *config) nodeTimeout(ttl time.Duration) time.Duration {
	if c.timeout > 0 {
		return c.timeout
	}
	return defaults.NodeTimeout(ttl)
}
