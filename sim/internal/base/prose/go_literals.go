package prose

import (
	"fmt"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
)

// This file writes durations as a user would in a setter.

// unitOf returns the unit in which a person would write a duration.
func unitOf(d clock.Duration) (unit clock.Duration, name string) {
	for _, u := range []struct {
		time.Duration
		name string
	}{{time.Hour, "Hour"}, {time.Minute, "Minute"}, {time.Second, "Second"}} {
		if size := clock.Duration(u.Duration); d >= size && (d%size == 0 || d >= 10*size) {
			return size, u.name
		}
	}
	return clock.Duration(time.Millisecond), "Millisecond"
}

// RoundDown rounds a duration down to two digits of its usual unit.
func RoundDown(d clock.Duration) clock.Duration {
	unit, _ := unitOf(d)
	return clock.Duration(arith.Truncate(int64(d/unit), 2)) * unit
}

// RoundUp is the counterpart of RoundDown.
func RoundUp(d clock.Duration) clock.Duration {
	unit, _ := unitOf(d)
	return clock.Duration(arith.RoundUp(int64((d+unit-1)/unit), 2)) * unit
}

// Literal returns a duration as Go code.
func Literal(d clock.Duration) string {
	switch unit, name := unitOf(d); {
	case d < unit:
		return "0"
	case d == unit:
		return "time." + name
	default:
		return fmt.Sprintf("%d*time.%s", d/unit, name)
	}
}
