package coverage

import (
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/goruntime/fullmode"
	"driftlock/sim/internal/run/rules"
)

// This file says what a margin lacks if it was measured without machines, where package time does not drift.

var driftAnalyzer = analyzer{warnings: func(c *Coverage) Warnings { return driftWarnings(newWorkTable(c), c.MinMargin) }}

// untriedDriftCaveat returns the sentences that follow a margin whose holder has ignored its slow clock.
func untriedDriftCaveat(m *searchplan.Margin) string {
	return fmt.Sprintf(". But the holder's deadline did not follow its clock, because package time did not drift. That drift "+
		"would leave about %v. To try it, add this to a test file: %s", afterDrift(m), fullmode.Import)
}

// MayLoseToDrift reports whether some holder had a slow clock, and its deadline was not seen to follow that.
func MayLoseToDrift(plan *searchplan.Plan) bool {
	return slices.ContainsFunc(measurementsOf(plan), func(e *searchplan.Entry) bool {
		m := e.Margin
		return m != nil && !m.FollowsClock && rateOf(&m.In, m.In.Clients[m.Holder]).Cmp(clock.Rate{}) < 0
	})
}

// afterDrift returns what arithmetic leaves of a margin if the holder's deadline follows its clock.
func afterDrift(m *searchplan.Margin) time.Duration {
	left := *m
	left.Is -= m.UntriedDrift
	return left.Rounded()
}

// driftWarnings are about work whose margin the untried drift would use up, or take below MinMargin.
func driftWarnings(work workTable, minMargin *clock.Duration) (w Warnings) {
	var needed time.Duration
	if minMargin != nil {
		needed = time.Duration(*minMargin)
	}
	for _, r := range work.rows {
		for _, e := range r.measurements {
			if m := e.Margin; stateOf(e) == hasMargin && m != nil && m.UntriedDrift > 0 && afterDrift(m) < needed {
				w.addAbout(r.name, true, rules.UntriedDrift, "The work %q seems to have a drift margin of %s%s",
					e.Name, figure(m), untriedDriftCaveat(m))
				break
			}
		}
	}
	return w
}
