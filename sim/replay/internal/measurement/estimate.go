package measurement

import (
	"cmp"
	"math"
	"slices"
	"time"

	"driftlock/clock"
)

// A Reading is one answer of a server that was asked for its time.
type Reading struct {
	At     time.Duration // the middle of the round trip, since the start
	Trip   time.Duration
	Offset time.Duration // how far the server's clock was ahead, if it was read at At
}

// uncertainty bounds the error of Offset: the server read its clock at some time during the round
// trip, in whole microseconds.
func (r Reading) uncertainty() time.Duration { return r.Trip/2 + time.Microsecond }

// Estimate fills in what at least two readings, in the order of time, show about the server's clock.
func (s *Server) Estimate(readings []Reading) {
	first, last := ends(readings, 10)
	s.Samples = len(readings)
	s.Trip = clock.Duration(quickest(readings).Trip)
	s.Offset, s.OffsetError = clock.Duration(last.Offset), clock.Duration(last.uncertainty())

	var stretches [][]Reading
	s.Steps, stretches = splitAtSteps(readings)
	longest := slices.MaxFunc(stretches, func(a, b []Reading) int { return cmp.Compare(len(a), len(b)) })
	if len(longest) < 2 { // a clock that steps at every reading runs at an extreme rate
		s.Steps, longest = nil, readings
	}
	s.Rate = rateBetween(ends(longest, 4))
	s.FirstOffset = clock.Duration(first.Offset - s.driftedIn(first.At)) // the first exact reading may come late
	for _, stretch := range stretches {
		s.findSlew(stretch)
	}
}

// driftedIn returns how much the clock gains in some time at its measured rate. A loss is negative.
func (s Server) driftedIn(d time.Duration) time.Duration {
	return time.Duration(max(-longest, min(s.Rate.Value/1e6*float64(d), longest)))
}

func quickest(readings []Reading) Reading {
	return slices.MinFunc(readings, func(a, b Reading) int { return cmp.Compare(a.Trip, b.Trip) })
}

// ends returns the most exact reading in the first and in the last of so many parts.
func ends(readings []Reading, parts int) (first, last Reading) {
	n := (len(readings) + parts - 1) / parts
	return quickest(readings[:n]), quickest(readings[len(readings)-n:])
}

// rateBetween returns the mean rate between two readings, in ppm.
func rateBetween(a, b Reading) Interval {
	ppm := func(d time.Duration) float64 { return 1e6 * float64(d) / float64(max(b.At-a.At, 1)) }
	gain, uncertainty := b.Offset-a.Offset, a.uncertainty()+b.uncertainty()
	return Interval{Value: ppm(gain), Low: ppm(gain - uncertainty), High: ppm(gain + uncertainty)}
}

// splitAtSteps returns the steps of a clock, and the stretches of quick readings between them.
func splitAtSteps(readings []Reading) (steps []Step, stretches [][]Reading) {
	trip := quickest(readings).Trip
	slow := func(r Reading) bool { return r.Trip > 2*trip+5*time.Millisecond }
	quick := slices.DeleteFunc(slices.Clone(readings), slow)
	start := 0
	for i := 1; i < len(quick); i++ {
		before, r := quick[i-1], quick[i]
		// Between two answers chrony moves a clock by up to a tenth of the time, and each
		// answer may have been slower than the quickest in one direction only.
		noise := 10*time.Millisecond + (r.At-before.At)/10 + (r.Trip+before.Trip)/2 - trip
		if by := r.Offset - before.Offset; by.Abs() > noise {
			steps = append(steps, Step{At: clock.Duration(r.At), By: clock.Duration(by)})
			stretches = append(stretches, quick[start:i])
			start = i
		}
	}
	return steps, append(stretches, quick[start:])
}

// findSlew looks for a part of a stretch in which the clock was certainly further from the true rate
// than on average. Short parts show a brief slew, and long parts one that latency would hide.
func (s *Server) findSlew(stretch []Reading) {
	for size := 20; size/2 < len(stretch); size *= 2 {
		for start := 0; start+size/2 < len(stretch); start += size / 2 {
			rate := rateBetween(ends(stretch[start:min(start+size, len(stretch))], 4))
			if rate.atLeast() > max(s.Rate.atMost(), math.Abs(s.Slew)) {
				s.Slew = rate.Value
			}
		}
	}
}
