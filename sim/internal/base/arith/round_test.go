package arith

import (
	"math"
	"testing"
)

func TestRounding(t *testing.T) {
	for _, c := range []struct{ got, want int64 }{
		{RoundUp(1201, 2), 1300}, {RoundUp(1200, 2), 1200}, {RoundUp(999, 2), 1000}, {RoundUp(0, 1), 0},
		{RoundNearest(1249, 2), 1200}, {RoundNearest(1250, 2), 1300}, {RoundNearest(99, 3), 99},
		{Truncate(-1299, 2), -1200}, {Truncate(math.MaxInt64, 1), 9e18}, {Truncate(math.MinInt64, 1), -9e18},
	} {
		if c.got != c.want {
			t.Errorf("got %d, want %d", c.got, c.want)
		}
	}
}
