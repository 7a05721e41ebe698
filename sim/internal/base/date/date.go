// Package date says what the clocks of a run show at its start.
package date

import "time"

// Usual is what a correct clock shows then unless the scenario has a Date, as package time does in a synctest bubble.
var Usual = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)

// Latest leaves room for the longest run and the largest offset before 2157, when a time.Time loses its monotonic reading.
var Latest = time.Date(2100, time.January, 1, 0, 0, 0, 0, time.UTC)

// Shift returns how much later than Usual the Date of a scenario is.
func Shift(d time.Time) time.Duration {
	if d.IsZero() {
		return 0
	}
	return d.Sub(Usual)
}

// Epoch returns the Unix time of the start, in nanoseconds. Readings of clocks count from there.
func Epoch(d time.Time) int64 { return Usual.UnixNano() + int64(Shift(d)) }

// Shifted returns what a clock shows in a scenario with a Date, if it shows t in one without.
func Shifted(t, d time.Time) time.Time { return t.Add(Shift(d)) }
