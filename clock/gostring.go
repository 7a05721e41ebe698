package clock

import "fmt"

// GoString returns the rate as Go code, with its drift in a comment. Rapid logs what it has drawn with %#v.
func (r Rate) GoString() string {
	num, den := r.Fraction()
	return fmt.Sprintf("clock.Ratio(%d, %d) /* %v */", num, den, Drift(r.Elapsed(1e9)-1e9))
}
