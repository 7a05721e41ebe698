package judge

import (
	"slices"
	"testing"

	"driftlock/clock"
)

func TestLongerRecoveries(t *testing.T) {
	for _, c := range []struct {
		from, factor clock.Duration
		want         []clock.Duration
	}{
		{10, 2, []clock.Duration{20, 40, 80, 100}},
		{1, 8, []clock.Duration{2, 16, 100}},
		{50, 2, []clock.Duration{100}},
		{100, 2, nil},
	} {
		if got := slices.Collect(LongerRecoveries(c.from, 100, c.factor)); !slices.Equal(got, c.want) {
			t.Errorf("from %d by %d: %d, want %d", c.from, c.factor, got, c.want)
		}
	}
}
