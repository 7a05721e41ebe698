package space

import (
	"cmp"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/scenario"
)

// Skew is documented in package sim.
func (sp Space) Skew(most time.Duration) Space {
	sp.skew = new(clock.Duration(most))
	return sp
}

// bySeed returns a copy of the draft that makes its choices from the scenario's seed, and not with the Drawer. Rapid
// saves a failure as the sequence of its draws, so a choice that is new in a release must not add one.
func (d *draft) bySeed() *draft {
	seeded := *d
	seeded.Drawer = Seeded(d.sc.Seed)
	return &seeded
}

// skewAddsOffsets reports whether clocks start apart only because of Skew, as after Calm.
func (sp *Space) skewAddsOffsets() bool {
	return sp.skew != nil && !slices.Contains(sp.classes, "offset") && !slices.Contains(sp.without, "offset")
}

// addedOffset returns the offset of a clock if skewAddsOffsets. It is 0 with the seed 0, which the simplest scenario has,
// and towards which rapid shrinks.
func (d *draft) addedOffset(name string) clock.Duration {
	if d.sc.Seed == 0 {
		return 0
	}
	return d.bySeed().skewedOffset(name)
}

// skewedOffset draws where a clock starts in the band that the skew allows.
func (d *draft) skewedOffset(name string) clock.Duration {
	half := *d.sp.skew / 2
	offsets := [...]clock.Duration{0, -half, half, d.span(name+".offset.any", -half, half)}
	return offsets[d.Int(name+".offset", 0, int64(len(offsets)-1))]
}

// skewedStep draws a step of a client. BoundSkew cuts it to what is left of the band.
func (d *draft) skewedStep(label string, usual clock.Duration) clock.Duration {
	most := max(*d.sp.skew, 1)
	steps := [...]clock.Duration{usual, -most, most, -d.span(label+".back", 1, most), d.span(label+".ahead", 1, most)}
	return steps[d.Int(label+".skewed", 0, int64(len(steps)-1))]
}

// boundSkew keeps each wall clock within half of the skew of true time.
func (d *draft) boundSkew() {
	for i := range d.sc.Clients {
		d.boundClock(d.sc.Clients[i].Name, &d.sc.Clients[i].Clock)
	}
	for i := range d.sc.Nodes {
		d.boundClock(d.sc.Nodes[i].Name, &d.sc.Nodes[i].Clock)
	}
}

// boundClock lets the faults of a clock share the room that it has above and below, in whatever order they come. Its
// drift becomes a fault too, which ends when the rest is used up. So the bound also holds if the run is made longer.
func (d *draft) boundClock(name string, c *scenario.Clock) {
	drift := scenario.Fault{Kind: fault.Rate, On: name, Rate: c.Rate, For: cmp.Or(d.faultsEnd, d.sc.Until)}
	c.Rate = clock.Rate{}
	r := room{above: *d.sp.skew/2 - c.Offset, below: *d.sp.skew/2 + c.Offset}
	var kept []scenario.Fault
	for _, f := range d.sc.Faults {
		if f.On == name && !r.fit(&f) {
			continue
		}
		if f.On == name && f.Kind == fault.Rate {
			drift.For = min(drift.For, f.At) // two rates must not overlap
		}
		kept = append(kept, f)
	}
	latestEnd := drift.For
	if r.fit(&drift) {
		drift.At = min(max(0, d.driftMoment()-drift.For/2), latestEnd-drift.For)
		kept = append(kept, drift)
	}
	d.sc.Faults = kept
}

// driftMoment returns the time around which all clocks drift, if the skew does not let them drift for the whole run.
// It is the start in half of the scenarios, because most code takes its first lease then. It is also the start with the
// seed 0, which the simplest scenario has, and towards which rapid shrinks.
func (d *draft) driftMoment() clock.Duration {
	by := d.bySeed()
	if d.sc.Seed == 0 || !by.happens("drift.late", 4) {
		return 0
	}
	return by.span("drift.at", 0, cmp.Or(d.faultsEnd, d.sc.Until))
}

// A room is how much further ahead and behind a wall clock may get.
type room struct{ above, below clock.Duration }

// fit makes a fault small enough for the room, and takes its share. It reports whether anything is left of it.
func (r *room) fit(f *scenario.Fault) bool {
	take := func(by clock.Duration) clock.Duration {
		by = min(max(by, -r.below), r.above)
		r.above, r.below = r.above-max(by, 0), r.below+min(by, 0)
		return by
	}
	switch f.Kind {
	case fault.Step:
		f.By = take(f.By)
		return f.By != 0
	case fault.Freeze, fault.Blackout:
		f.For = -take(-f.For)
	case fault.Rate:
		const billion = 1_000_000_000
		gain, left := f.Rate.Elapsed(billion)-billion, r.above // in parts per billion, rounded down
		if f.Rate.Cmp(clock.Rate{}) < 0 {
			left = r.below
		}
		left = max(0, min(left-1, f.For)) // a clock may round by a nanosecond
		f.For = min(f.For, clock.Duration(clock.Ratio(billion, max(gain+1, -gain)).Elapsed(int64(left))))
		take(clock.Duration(f.Rate.Elapsed(int64(f.For))) - f.For)
		return f.For > 0 && !f.Rate.IsZero()
	default:
		return true
	}
	return f.For > 0
}
