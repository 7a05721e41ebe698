package arith

import (
	"strings"
	"time"

	"driftlock/clock"
)

// Near rounds a time to three digits of size, for people: a lock that was trusted for 53 ms
// too long ended at 29.645 s, and not at 29.645256917 s.
func Near(t, size int64) time.Duration {
	return time.Duration(t).Round(time.Duration(LastDigit(max(size, 0), 3)))
}

// Span writes a duration without its zeros: "1m" instead of "1m0s".
func Span(d clock.Duration) string {
	return strings.Replace(strings.Replace(d.String(), "m0s", "m", 1), "h0m", "h", 1)
}
