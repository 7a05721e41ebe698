package node

import (
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
)

// A Clock is one clock of a machine. It drifts by running at another rate than true time, and faults can make it jump,
// stop or change its rate. All of that is planned in advance, so a Clock can say what it shows at any true time, past or
// future. All times and readings are in nanoseconds.
type Clock struct{ spans []span }

// A span is a time during which a clock runs at one rate, or is stopped.
type span struct {
	from, until int64 // true time
	reading     int64 // at from
	rate        clock.Rate
	stopped     bool
}

// at returns the reading at true time t. This is where a clock drifts: at the rate 101/100, it counts 10.1 s in 10 s.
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

// LongestWait returns the most true time that code can have to wait, from true time from on, until the clock has counted
// d. The code may have begun to count at any time. The result is Never if the clock stops for good.
func (c *Clock) LongestWait(from, d int64) int64 {
	highest := c.At(from)
	for i := 1; i < len(c.spans) && c.spans[i].from <= from; i++ {
		highest = max(highest, c.At(c.spans[i].from-1)) // the clock may have been set back since
	}
	end, last := c.Reach(from, arith.Later(highest, time.Duration(d))), &c.spans[len(c.spans)-1]
	if end == Never || last.stopped {
		return Never
	}
	return max(end-from, last.rate.Reached(d))
}
