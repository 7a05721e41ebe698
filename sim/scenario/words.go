package scenario

import (
	"fmt"
	"strconv"
	"strings"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
)

// This file writes times, speeds and machines for people.

// Names lists machines: "A", "A and B", "A, B and C".
func Names(list []string) string {
	if len(list) < 2 {
		return strings.Join(list, "")
	}
	return strings.Join(list[:len(list)-1], ", ") + " and " + list[len(list)-1]
}

// During returns when something happened: " from 1s to 3s", or " from 1s on".
func (s *Scenario) During(at, lasts clock.Duration) string {
	if lasts <= 0 || at+lasts >= s.Until+s.Grace {
		return fmt.Sprintf(" from %s on", about(at))
	}
	return fmt.Sprintf(" from %s to %s", about(at), about(at+lasts))
}

// about is Span with at most six digits. A bisection leaves more than a reader needs.
func about(d clock.Duration) string {
	return arith.Span(clock.Duration(arith.RoundNearest(int64(d), 6)))
}

// Speed returns how fast a clock runs, such as "0.5 % slow", or "" if it is right.
func Speed(r clock.Rate) string {
	num, den := r.Fraction()
	percent, word := 100*(float64(num)/float64(den)-1), "fast" // Not simulated: only people read it.
	switch {
	case num == den:
		return ""
	case percent < 0:
		percent, word = -percent, "slow"
	}
	if percent < 0.1 {
		return threeDigits(percent*1e4) + " ppm " + word // Not simulated: the same.
	}
	return threeDigits(percent) + " % " + word
}

// threeDigits rounds a number, and writes it without an exponent.
//
// Not simulated: only people read it.
func threeDigits(x float64) string {
	rounded, _ := strconv.ParseFloat(fmt.Sprintf("%.3g", x), 64)
	return strconv.FormatFloat(rounded, 'f', -1, 64)
}
