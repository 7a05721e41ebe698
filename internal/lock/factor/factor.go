// Package factor rounds a drift factor, so that the lock and the simulator read a float in the same way.
package factor

import (
	"math"
	"strconv"
)

const billion = 1e9

// PerBillion returns f in parts per billion, rounded up. A float has no exact 0.01, so less
// than a millionth of a part does not count.
//
// Deterministic: the conversion keeps a processor from joining the two operations.
func PerBillion(f float64) int64 { return int64(math.Ceil(float64(f*billion) - 1e-6)) }

// Text returns the decimal that a scenario needs for a lock with the factor f. It does not round a factor that the lock
// refuses, so the scenario refuses that too.
func Text(f float64) string {
	if 0 <= f && f < 1 {
		f = float64(PerBillion(f)) / billion // Deterministic: every processor rounds a single division in the same way.
	}
	return strconv.FormatFloat(f, 'f', -1, 64)
}
