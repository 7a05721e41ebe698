package arith

import (
	"math"
	"testing"
	"time"
)

func TestValidity(t *testing.T) {
	const ms, year = time.Millisecond, 365 * 24 * time.Hour
	for _, c := range []struct {
		ttl          time.Duration
		factor       int64
		buffer, want time.Duration
	}{
		{30 * time.Second, billion / 100, 2 * ms, 29_698 * ms},
		{5_900 * time.Microsecond, 0, 0, 5 * ms}, // Redis gets 5 ms
		{ms, 1, 0, ms - 1},                       // the product is rounded up
		{year, billion / 2, 0, year / 2},         // the product needs more than 64 bits
		{ms, 2 * billion, ms, -ms},
	} {
		if got := Validity(c.ttl, c.factor, c.buffer); got != c.want {
			t.Errorf("Validity(%v, %d, %v) = %v, want %v", c.ttl, c.factor, c.buffer, got, c.want)
		}
	}
	if third, huge := ShareOf(3, 1), ShareOf(1, year); third != 333_333_334 || huge != math.MaxInt64 {
		t.Errorf("ShareOf gives %d and %d", third, huge)
	}
}
