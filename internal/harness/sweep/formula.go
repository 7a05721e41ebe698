package sweep

import (
	"driftlock/internal/model/arith"
	"time"
)

// neededFactor returns the smallest safe drift factor in parts per billion, for clocks within drift of true time.
func neededFactor(drift int64, ttl, buffer time.Duration) int64 {
	ttl = max(ttl.Truncate(time.Millisecond), time.Millisecond)
	return arith.Clocks{Drift: drift, Shift: arith.ExpiryRounding}.Factor(ttl, buffer)
}

// Needed returns the smallest safe drift factor of a setting, in parts per billion.
func (s Setting) Needed() int64 {
	return neededFactor(s[Drift], time.Duration(s[TTL]), time.Duration(s[Buffer]))
}

// Around returns the factors with which an answer is tried: 0, parts of the one that is needed, that one, and the
// one that is advised.
func Around(needed, advised int64) Axis {
	return NewAxis(Factor, 0, needed/4, needed/2, needed*3/4, needed, advised)
}
