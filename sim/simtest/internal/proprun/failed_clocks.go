package proprun

import (
	"slices"
	"time"

	"driftlock/sim"
	"driftlock/sim/scenario"
)

// A report advises a drift factor for the clocks of its failure. Rapid may shrink a clock that is 3 % fast to one that is
// 1.1 % fast, but a factor for 1.1 % would let the first case fail again. So the advice must cover the clocks of every
// case that has failed.

// failedClocks has those clocks. It leaves out a case that an earlier one covers.
type failedClocks []failedCase

type failedCase struct {
	bound  scenario.ClockBound // of its space, and of its clocks
	origin *origin
}

func (list *failedClocks) add(sc *sim.Scenario, o *origin) {
	c := failedCase{sc.ClockBound.Including(sc), o}
	covers := func(other failedCase) bool {
		return other.drawnTTL() == c.drawnTTL() && widest(other.bound, c.bound) == other.bound
	}
	if !slices.ContainsFunc(*list, covers) {
		*list = append(*list, c)
	}
}

func (c failedCase) drawnTTL() time.Duration {
	if c.origin == nil {
		return 0
	}
	return time.Duration(c.origin.drawn.Lock.TTL)
}

// boundAt returns the bound of all those clocks for a report, whose origin may be nil. A case that was drawn for another
// TTL counts with the clocks that it would have had with the report's. Those that do not depend on the TTL stay the same.
func (list failedClocks) boundAt(report *origin) (all scenario.ClockBound) {
	for _, c := range list {
		if c.origin != nil && report != nil {
			d := c.origin.recipe
			d.ttl = report.ttl
			if sc := c.origin.redrawn(d); sc.Lock.TTL != c.origin.given.Lock.TTL {
				c.bound = sc.ClockBound.Including(&sc)
			}
		}
		all = widest(all, c.bound)
	}
	return all
}

func widest(a, b scenario.ClockBound) scenario.ClockBound {
	return scenario.ClockBound{DriftPPM: max(a.DriftPPM, b.DriftPPM), Jump: max(a.Jump, b.Jump), Stop: max(a.Stop, b.Stop)}
}
