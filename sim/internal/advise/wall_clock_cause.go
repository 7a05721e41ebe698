package advise

// This file finds out whether a failure needs the rate of a clock, or only the offset that the drift has built up. A
// drift of 0.5% takes 50ms from a lease of 10s, but after ten minutes it has put a wall clock 3s off. The reader would
// look for a missing allowance in vain, so the cause says:
//
//	Cause: the clock of c1 runs 0.5 % fast. By then that had moved the wall clocks 3s apart, which is enough
//	       without any drift

import (
	"fmt"
	"maps"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// An offsetExperiment repeats a failing run with offsets in place of its drift.
type offsetExperiment struct {
	run    *outcome.Outcome
	try    outcome.Try // returns nil if there is no time for a run
	isSame outcome.Sameness
}

// addTo adds that sentence to the last cause that names a drift, if the run fails with the offsets and passes without them.
func (x offsetExperiment) addTo(why *findcause.Explanation) {
	if why.LastDrift == 0 {
		return
	}
	sc, apart := withOffsetsForDrift(x.run.Scenario, x.run.At())
	if apart == 0 || sc.Check() != nil {
		return
	}
	if withOffsets := x.try(sc); withOffsets == nil || !x.isSame(x.run, withOffsets) {
		return
	}
	if without := x.try(withinDrift(x.run.Scenario, 0)); without == nil || without.Failed() {
		return
	}
	const format = ". By then that had moved the wall clocks %s apart, which is enough without any drift"
	why.Causes[why.LastDrift-1] += fmt.Sprintf(format, arith.Span(prose.RoundDown(apart)))
}

// withOffsetsForDrift returns a scenario without drift, whose wall clocks show the same at an instant, and how far drift
// has moved them apart by then.
func withOffsetsForDrift(drifting scenario.Scenario, at int64) (exact scenario.Scenario, apart clock.Duration) {
	exact = withinDrift(drifting, 0)
	var gains []clock.Duration
	clocks := maps.Collect(machine.Clocks(&drifting))
	for name, c := range machine.Clocks(&exact) {
		var with, without node.Machine
		machine.Set(&with, *clocks[name], drifting.Faults, name, nil)
		machine.Set(&without, *c, exact.Faults, name, nil)
		gain := clock.Duration(with.Wall.At(at) - without.Wall.At(at))
		c.Offset, gains = c.Offset+gain, append(gains, gain)
	}
	return exact, slices.Max(gains) - slices.Min(gains)
}
