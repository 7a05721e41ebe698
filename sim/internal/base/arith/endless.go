package arith

import "math"

// endlessFrom is about 146 years, in nanoseconds. No run comes near it.
const endlessFrom = math.MaxInt64 / 2

// IsEndless reports whether an instant or a duration stands for "never". That is scenario.Never, or what is left of it after
// some arithmetic, such as the time from now until never.
func IsEndless(nanoseconds int64) bool { return nanoseconds > endlessFrom }

// Finite caps an instant that may be endless, so that the reading of a fast clock at that instant doesn't overflow.
func Finite(nanoseconds int64) int64 { return min(nanoseconds, endlessFrom/2) }
