package arith

// LastDigit returns the value of the last of so many significant digits of n: 100 for two digits of 1234.
func LastDigit(n int64, digits int) int64 {
	limit := int64(1)
	for range digits {
		limit *= 10
	}
	unit := int64(1)
	for n/unit >= limit || n/unit <= -limit {
		unit *= 10
	}
	return unit
}

// RoundUp rounds up a number that is not negative.
func RoundUp(n int64, digits int) int64 {
	unit := LastDigit(n, digits)
	return (n + unit - 1) / unit * unit
}

// RoundNearest rounds a number that is not negative, and halves up.
func RoundNearest(n int64, digits int) int64 {
	unit := LastDigit(n, digits)
	return (n + unit/2) / unit * unit
}

// Truncate rounds towards 0.
func Truncate(n int64, digits int) int64 { return n - n%LastDigit(n, digits) }
