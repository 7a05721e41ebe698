package driftfactor

import (
	"fmt"
	"time"
)

// TimeoutTooShort begins the text of SlowRoundTrips. A sweep that has such a note repeats this sentence in its answer.
const TimeoutTooShort = "Acquires failed where round trips often exceed the node timeout."

// SlowRoundTrips is the note for a cell of a sweep whose node timeout is too short for its latency.
func SlowRoundTrips(meanRoundTrip, timeout time.Duration, caller Caller) string {
	return fmt.Sprintf("%s A timeout of %v is too short for a mean round trip of %v: raise it, with %s "+
		"and redlock.WithNodeTimeout in your code.", TimeoutTooShort, exact(timeout), exact(meanRoundTrip), caller.names().timeout)
}
