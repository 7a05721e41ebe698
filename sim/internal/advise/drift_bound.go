package advise

// This file finds how good the clocks must be for a failure to vanish. Say a lease of 10s has a margin of -100ms at a
// drift of 1%. The holder's clock and the others' each take half of that, so each must be 0.5% better:
//
//	Prevent: Drift(5000*clock.PPM) on the space, if your clocks are that good
//
// The figure is calculated from the margins, and one run confirms it. A bisection over runs would mislead, because the
// rival in the failing run comes just in time for that run's clocks.

import (
	"fmt"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/scenario"
)

// A driftBound is the assumption that no clock drifts by more than some rate.
type driftBound struct {
	margins   *searchplan.Plan // all that are known
	hasSkew   bool             // the space has a Skew
	isInSuite bool             // package simlock has made the space, so the user sets the drift in another way
}

// setter names a bound under which a failure vanishes, or returns "".
func (d driftBound) setter(o *outcome.Outcome, vanishes func(scenario.Scenario) bool) string {
	if d.hasSkew {
		return "" // the skew may end the drift within the lease, and less drift then gains less than largestPPM assumes
	}
	ppm := d.largestPPM()
	if ppm <= 0 || !vanishes(withinDrift(o.Scenario, clock.Drift(ppm)*clock.PPM)) {
		return ""
	}
	if d.isInSuite {
		return fmt.Sprintf("Drift: %d*clock.PPM in the simlock.Lock, if your clocks are that good", ppm)
	}
	return fmt.Sprintf("Drift(%d*clock.PPM) on the space, if your clocks are that good", ppm)
}

// largestPPM returns the drift at which no margin is negative, to two digits. It returns 0 if no margin is negative now, or
// if one of them is not exact.
func (d driftBound) largestPPM() int64 {
	var bounds []int64
	for _, e := range d.margins.Where(func(e *searchplan.Entry) bool { return e.Margin != nil && e.Margin.Rounded() < 0 }) {
		m := e.Margin
		if m.Lease <= 0 || m.IsRefuted {
			return 0
		}
		excess := clock.Ratio(int64(coverage.MarginLack(m, 0)), int64(2*m.Lease)).Elapsed(1_000_000)
		bounds = append(bounds, scenario.ClockBound{}.Including(&m.In).DriftPPM-excess)
	}
	if len(bounds) == 0 {
		return 0
	}
	return arith.Truncate(slices.Min(bounds), 2)
}

// withinDrift returns a scenario whose clocks run at most so much fast or slow.
func withinDrift(sc scenario.Scenario, bound clock.Drift) scenario.Scenario {
	slow, fast := (-bound).Rate(), bound.Rate()
	limit := func(r *clock.Rate) {
		if r.Cmp(slow) < 0 {
			*r = slow
		} else if r.Cmp(fast) > 0 {
			*r = fast
		}
	}
	sc = sc.Clone()
	sc.Faults = slices.DeleteFunc(sc.Faults, func(f scenario.Fault) bool { return f.Kind == fault.Rate && bound == 0 })
	for i := range sc.Faults {
		limit(&sc.Faults[i].Rate)
	}
	for _, c := range machine.Clocks(&sc) {
		limit(&c.Rate)
	}
	return sc
}
