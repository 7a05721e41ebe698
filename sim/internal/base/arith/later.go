package arith

import (
	"math"
	"time"
)

// Later returns reading+d, for a reading of a clock in nanoseconds. It returns the largest reading if that is
// too much for an int64, and reading if d is negative.
func Later(reading int64, d time.Duration) int64 {
	if d <= 0 {
		return reading
	}
	return min(reading, math.MaxInt64-int64(d)) + int64(d)
}
