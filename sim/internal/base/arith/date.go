package arith

import "time"

// UsualDate is what a correct clock shows then unless the scenario has a Date, as package time does in a synctest bubble.
var UsualDate = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)

// LatestDate leaves room for the longest run and the largest offset before 2157, when a time.Time loses its monotonic reading.
var LatestDate = time.Date(2100, time.January, 1, 0, 0, 0, 0, time.UTC)

// DateShift returns how much later than UsualDate the Date of a scenario is.
func DateShift(d time.Time) time.Duration {
	if d.IsZero() {
		return 0
	}
	return d.Sub(UsualDate)
}

// Epoch returns the Unix time of the start, in nanoseconds. Readings of clocks count from there.
func Epoch(d time.Time) int64 { return UsualDate.UnixNano() + int64(DateShift(d)) }

// Shifted returns what a clock shows in a scenario with a Date, if it shows t in one without.
func Shifted(t, d time.Time) time.Time { return t.Add(DateShift(d)) }
