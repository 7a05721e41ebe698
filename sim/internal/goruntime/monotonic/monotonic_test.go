package monotonic

import (
	"testing"
	"time"

	"driftlock/sim/internal/base/arith"
)

func TestLayoutOfTime(t *testing.T) {
	zone := time.FixedZone("east", 3600)
	for _, d := range []time.Time{arith.UsualDate, arith.LatestDate} {
		// The date goes back by 7 ns while the monotonic reading advances by 11 ns.
		before, after := With(d.Add(5), -3, zone), With(d.Add(-2), 8, zone)
		if !before.Round(0).Equal(d.Add(5)) || after.Sub(before) != 11 || after.Round(0).Sub(before) != -7 {
			t.Errorf("package time reads %v and %v", before, after)
		}
		if after.Location() != zone || Location(after) != zone {
			t.Errorf("%v is not in %v", after, zone)
		}
		if reading, ok := Reading(after.Add(1)); reading != 9 || !ok {
			t.Errorf("the reading of %v is %d, %v", after.Add(1), reading, ok)
		}
	}
}

func TestDatesWithoutRoomForAReading(t *testing.T) {
	for _, year := range []int{1884, 2158} {
		d := time.Date(year, time.June, 1, 0, 0, 0, 0, time.UTC)
		got := With(d, 1, time.UTC)
		if _, hasReading := Reading(got); hasReading || !got.Equal(d) {
			t.Errorf("%v has become %v", d, got)
		}
	}
}
