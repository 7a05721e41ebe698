package coverage

import (
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/check/searchplan"
	"driftlock/sim/internal/run/fullmode"
	"driftlock/sim/internal/run/rules"
)

// This file says what a margin lacks if it was measured without machines, where package time does not drift.

var driftAnalyzer = analyzer{warnings: (*Coverage).driftWarnings}

// driftCaveat returns the sentences that follow a margin, or "".
func (c *Coverage) driftCaveat(m *searchplan.Margin) string {
	switch {
	case m.UntriedDrift > 0:
		return fmt.Sprintf(". But the holder's deadline did not follow its clock, because package time did not drift. That drift "+
			"would leave about %v. To try it, add this to a test file: %s", afterDrift(m), fullmode.Import)
	case c.OnMachines, c.UsesLock, m.FollowsClock, !c.MayLoseToDrift():
		return ""
	}
	return ". Package time did not drift, so a deadline that is kept with it has less. To try that, " + fullmode.Import
}

// MayLoseToDrift reports whether some holder had a slow clock, and its deadline was not seen to follow that.
func (c *Coverage) MayLoseToDrift() bool {
	return slices.ContainsFunc(c.workEntries(), func(e *searchplan.Entry) bool {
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
func (c *Coverage) driftWarnings() (w Warnings) {
	var needed time.Duration
	if c.MinMargin != nil {
		needed = time.Duration(*c.MinMargin)
	}
	for _, r := range newWorkTable(c).rows {
		for _, e := range r.entries {
			if m := e.Margin; stateOf(e) == hasMargin && m != nil && m.UntriedDrift > 0 && afterDrift(m) < needed {
				w.addAbout(r.name, true, rules.UntriedDrift, "The work %q seems to have a drift margin of %v%s", e.Name, m.Rounded(), c.driftCaveat(m))
				break
			}
		}
	}
	return w
}
