package tune

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/arith"
	"driftlock/redlock"
	"driftlock/sim/scenario"
	"driftlock/sim/verdict"
)

// A Question is what an operator knows about the clocks.
type Question struct {
	Error time.Duration // the largest error that any clock ever has
	Clock string        // one of ClockNames; empty: any clock
	TTL   time.Duration // of the locks; the shortest if there are several
}

// An Answer is the drift factor to use, and why.
type Answer struct {
	Question
	Factor Factor        // to use: what is needed, but not less than the lock's default
	Needed Factor        // the smallest that is enough
	Shift  time.Duration // the most that a clock gains or loses while a lock is held
	Usable time.Duration // what is left of the TTL
}

// A Factor is a drift factor in parts per billion.
type Factor int64

// String returns the factor as a decimal, as in "0.01".
func (f Factor) String() string { return strconv.FormatFloat(float64(f)/1e9, 'f', -1, 64) }

const longestTTL = time.Hour

// Answer returns the drift factor that covers the clocks.
func (q Question) Answer() (Answer, error) {
	switch {
	case q.TTL < 10*time.Millisecond || q.TTL > longestTTL:
		return Answer{}, fmt.Errorf("a TTL of %v: must be from 10ms to 1h", q.TTL)
	case q.Error <= 0:
		return Answer{}, fmt.Errorf("a clock error of %v: must be more than 0", q.Error)
	}
	a := Answer{Question: q, Shift: q.Error}
	if q.Clock != "" {
		c, err := findClock(q.Clock)
		if err != nil {
			return Answer{}, err
		}
		if slew := c.SlewFor(q.Error); slew > 0 {
			a.Shift = min(q.Error, redlock.DriftAllowance(q.TTL, int64(slew)))
		}
	}
	if a.Shift > longestTTL/4 {
		return Answer{}, fmt.Errorf("a clock error of %v is too much for a lock: keep the clocks closer", q.Error)
	}
	if a.Shift > q.TTL/4 {
		return Answer{}, fmt.Errorf("a clock error of %v takes more than half of a %v lock: "+
			"use a TTL of at least %v, or keep the clocks closer", q.Error, q.TTL, 4*a.Shift)
	}
	// The server's clock gains the shift, and the holder's loses it. The default buffer covers Redis' rounding.
	a.Needed = Factor(arith.RoundUp(arith.Clocks{Shift: 2 * a.Shift}.Factor(q.TTL, 0), 2))
	a.Factor = max(a.Needed, redlock.DefaultDriftPPB)
	a.Usable = redlock.Trust(q.TTL, int64(a.Factor), redlock.DefaultDriftBuffer)
	return a, nil
}

// String returns the line to copy, why, what it costs, and what it assumes.
func (a Answer) String() string {
	const usual = Factor(redlock.DefaultDriftPPB)
	comment, compare := " // the default", fmt.Sprintf("The default of %v covers that.", usual)
	if a.Factor > usual {
		comment = fmt.Sprintf(" // for a TTL of %v or more", short(a.TTL))
		compare = fmt.Sprintf("The default of %v covers errors up to %v.",
			usual, short(redlock.DriftAllowance(a.TTL, int64(usual))/2))
	}
	shift := fmt.Sprintf("A clock that is %v off may be corrected while a lock is held.", short(a.Shift))
	if a.Shift < a.Error {
		shift = fmt.Sprintf("A clock of the kind %s gains or loses at most %v in %v.", a.Clock, short(a.Shift), short(a.TTL))
	}
	return fmt.Sprintf(`  redlock.WithClockDriftFactor(%v)%s

Why:  %s
      In the worst case the server's clock gains that much and the holder's loses it.
      Together that is %v, or %v of a %v lock. %s
Cost: Of a %v lock you may use %v.
If:   %s
`, a.Factor, comment, shift, short(2*a.Shift), a.Needed, short(a.TTL), compare,
		short(a.TTL), short(a.Usable), strings.ReplaceAll(a.condition(), "\n", "\n      "))
}

// condition returns what the answer rests on.
func (a Answer) condition() string {
	if condition := slewConditions[a.Clock]; a.Shift < a.Error && condition != "" {
		return condition
	}
	text := fmt.Sprintf("No clock is ever more than %v off. An alert does not enforce that.\n", short(a.Error))
	unbounded := Question{Error: longestTTL, Clock: a.Clock, TTL: a.TTL}
	if other, err := unbounded.Answer(); err == nil && other.Factor > a.Factor {
		text += fmt.Sprintf("Without that bound, %s needs a factor of %v.\n", a.Clock, other.Factor)
	}
	return text + `chrony with "maxslewrate 500" and no "makestep" limits every correction.`
}

// short writes a duration with about three digits, such as "29.7s" or "1m".
func short(d time.Duration) string {
	return scenario.Span(clock.Duration(verdict.Near(int64(d), int64(d))))
}
