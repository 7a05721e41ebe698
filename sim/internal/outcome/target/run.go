package target

import (
	"time"
)

// A Status says whether the search may go on.
type Status uint8

const (
	Searching Status = iota
	Violated         // an invariant is violated. A measurement goes on, because the report needs it
	Failed           // in another way
	Late             // the time is up
)

// MayRun reports whether another run is of use.
func (s Status) MayRun() bool { return s == Searching || s == Violated }

// IsPeriodic reports whether the last three of some true times are a timer's: their two intervals are equal within a tenth, and
// longer than the backoff of a client library.
func IsPeriodic(times []int64) bool {
	const shortestPeriod = int64(100 * time.Millisecond)
	n := len(times)
	if n < 3 {
		return false
	}
	first, second := times[n-2]-times[n-3], times[n-1]-times[n-2]
	return first >= shortestPeriod && 10*max(first-second, second-first) <= first
}
