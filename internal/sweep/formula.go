package sweep

import (
	"math/big"
	"time"
)

// neededFactor returns the smallest safe drift factor in parts per billion, for clocks within drift
// of true time. It is the condition of docs/drift-math.md, rounded up:
//
//	f ≥ 1 − (c/s)·(1 − g/T) − b/T, with c = 1 − drift, s = 1 + drift and g = 1 ms
func neededFactor(drift int64, ttl, buffer time.Duration) int64 {
	ttl = max(ttl.Truncate(time.Millisecond), time.Millisecond)
	rest := big.NewRat(billion-drift, billion+drift) // becomes 1 − f
	rest.Mul(rest, big.NewRat(int64(ttl-time.Millisecond), int64(ttl)))
	rest.Add(rest, big.NewRat(int64(buffer), int64(ttl)))
	rest.Mul(rest, big.NewRat(billion, 1))
	return max(0, billion-new(big.Int).Quo(rest.Num(), rest.Denom()).Int64())
}

// Needed returns the smallest safe drift factor of a setting, in parts per billion.
func (s Setting) Needed() int64 {
	return neededFactor(s[Drift], time.Duration(s[TTL]), time.Duration(s[Buffer]))
}
