package arith

import (
	"math"
	"math/bits"
	"time"
)

// This file is the simulator's specification of the drift formula. It shares no code with the lock: clocks that were drawn
// from the lock's own arithmetic would get better with each mistake in it, and no run could show the mistake.

// Validity returns for how long a holder may trust a lock, counted from before its first request:
//
//	TTL − TTL × factor − buffer
//
// The factor is in parts per billion. The TTL is cut to whole milliseconds, as Redis gets it, and the product is rounded up.
func Validity(ttl time.Duration, factor int64, buffer time.Duration) time.Duration {
	ttl = ttl.Truncate(time.Millisecond)
	return ttl - PartOf(ttl, factor) - buffer
}

// PartOf returns so many parts per billion of a duration, rounded up, and at most all of it.
func PartOf(whole time.Duration, ppb int64) time.Duration {
	return time.Duration(scaleUp(int64(whole), min(ppb, billion), billion))
}

// ShareOf returns how many parts per billion of a whole a part is, rounded up.
func ShareOf(whole, part time.Duration) (ppb int64) {
	return scaleUp(int64(part), billion, max(int64(whole), 1))
}

// scaleUp returns ⌈n·num/den⌉, or the largest int64 if that is too large. A negative factor counts as 0.
func scaleUp(n, num, den int64) int64 {
	high, low := bits.Mul64(uint64(max(n, 0)), uint64(max(num, 0)))
	low, carry := bits.Add64(low, uint64(den-1), 0)
	high += carry
	if high >= uint64(den) {
		return math.MaxInt64
	}
	quotient, _ := bits.Div64(high, low, uint64(den))
	return int64(min(quotient, math.MaxInt64))
}
