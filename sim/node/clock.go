package node

import (
	"driftlock/clock"
	"time"
)

// A Clock is one clock of a machine. A scenario says in advance what happens to it, so it is known what
// the clock will show at any true time. All times and readings are in nanoseconds.
type Clock struct{ spans []span }

// A span is a time during which a clock runs at one rate, or is stopped.
type span struct {
	from, until int64 // true time
	reading     int64 // at from
	rate        clock.Rate
	stopped     bool
}

func (s *span) at(t int64) int64 {
	if s.stopped {
		return s.reading
	}
	return s.reading + s.rate.Elapsed(t-s.from)
}

func (c *Clock) start(reading int64, rate clock.Rate) {
	c.spans = append(c.spans[:0], span{until: Never, reading: reading, rate: rate})
}

// change lets the clock jump and go on at another rate, from true time t on.
func (c *Clock) change(t, jump int64, rate clock.Rate, stopped bool) {
	last := &c.spans[len(c.spans)-1]
	if jump == 0 && rate == last.rate && stopped == last.stopped {
		return
	}
	next := span{t, Never, last.at(t) + jump, rate, stopped}
	if last.from == t {
		*last = next
		return
	}
	last.until = t
	c.spans = append(c.spans, next)
}

// At returns what the clock shows at true time t, which must not be negative.
func (c *Clock) At(t int64) int64 {
	i := len(c.spans) - 1
	for i > 0 && t < c.spans[i].from {
		i--
	}
	return c.spans[i].at(t)
}

// Reach returns the first true time, not before from, at which the clock shows at least reading. It
// returns Never if there is none.
func (c *Clock) Reach(from, reading int64) int64 {
	for i := range c.spans {
		s := &c.spans[i]
		switch {
		case s.until <= from:
			continue
		case s.reading >= reading:
			return max(from, s.from)
		case s.stopped:
			continue
		}
		left := reading - s.reading
		if left < 0 { // overflow
			return Never
		}
		if d := s.rate.Reached(left); d < s.until-s.from {
			return max(from, s.from+d)
		}
	}
	return Never
}

// AtMost returns the longest true time that can pass until the clock has counted d, for code that began
// to count before from, at it or after it. It returns Never if the clock stops for good.
func (c *Clock) AtMost(from, d int64) int64 {
	highest := c.At(from)
	for i := 1; i < len(c.spans) && c.spans[i].from <= from; i++ {
		highest = max(highest, c.At(c.spans[i].from-1)) // the clock may have been set back since
	}
	end, last := c.Reach(from, Later(highest, time.Duration(d))), &c.spans[len(c.spans)-1]
	if end == Never || last.stopped {
		return Never
	}
	return max(end-from, last.rate.Reached(d))
}

// Later returns reading+d. It returns the largest reading if that is too much for an int64, and reading
// if d is negative.
func Later(reading int64, d time.Duration) int64 {
	if d <= 0 {
		return reading
	}
	return min(reading, Never-int64(d)) + int64(d)
}
