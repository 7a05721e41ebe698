package round

import (
	"math"
	"testing"
)

func TestRounding(t *testing.T) {
	for _, c := range []struct{ got, want int64 }{
		{Up(1201, 2), 1300}, {Up(1200, 2), 1200}, {Up(999, 2), 1000}, {Up(0, 1), 0},
		{Nearest(1249, 2), 1200}, {Nearest(1250, 2), 1300}, {Nearest(99, 3), 99},
		{Truncate(-1299, 2), -1200}, {Truncate(math.MaxInt64, 1), 9e18}, {Truncate(math.MinInt64, 1), -9e18},
	} {
		if c.got != c.want {
			t.Errorf("got %d, want %d", c.got, c.want)
		}
	}
}
