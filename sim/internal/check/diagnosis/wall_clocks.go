package diagnosis

import (
	"fmt"
	"maps"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/explain"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/scenario"
)

// blameWallClocks adds to a cause that names a drift, if what matters is not the rate but the offset that has built up. A
// drift of 0.5 % takes 50 ms from a lease of 10 s, but after ten minutes it has put a wall clock 3 s off.
func (d Diagnoser) blameWallClocks(b *budget, o *outcome.Outcome, why *explain.Explanation) {
	if why.LastDrift == 0 {
		return
	}
	sc, apart := withOffsetsForDrift(o.Scenario, o.At())
	if apart > 0 && sc.Check() == nil && b.allows(rulingOut) && d.isSame(o, d.try(sc)) {
		why.Causes[why.LastDrift-1] += fmt.Sprintf(". By then that had moved the wall clocks %s apart, which is enough without any drift",
			arith.Span(prose.RoundDown(apart)))
	}
}

// withOffsetsForDrift returns a scenario without drift, whose wall clocks show the same at an instant, and how far drift
// has moved them apart by then.
func withOffsetsForDrift(drifting scenario.Scenario, at int64) (exact scenario.Scenario, apart clock.Duration) {
	exact = withinDrift(drifting, 0)
	var gains []clock.Duration
	clocks := maps.Collect(machine.Clocks(&drifting))
	for name, c := range machine.Clocks(&exact) {
		var with, without machine.Machine
		with.Set(*clocks[name], drifting.Faults, name, nil)
		without.Set(*c, exact.Faults, name, nil)
		gain := clock.Duration(with.Wall.At(at) - without.Wall.At(at))
		c.Offset, gains = c.Offset+gain, append(gains, gain)
	}
	return exact, slices.Max(gains) - slices.Min(gains)
}
