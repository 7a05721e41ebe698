package margin

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/internal/check/target"
	"driftlock/internal/run/fault"
	"driftlock/sim/scenario"
)

// In a space with a Skew, a clock drifts only until it reaches that limit. With a drift of 1 % and a skew of 500 ms, that
// takes 50 s, so a lease that begins after a minute would be measured with exact clocks. This file moves the drift to
// the lease.

// withDriftAtGrant returns a baseline like b in which the drift begins just before the grant. It returns b if the drift
// lasts as long as the faults do, or if the holder does not get to its work with the later drift.
func (v *env) withDriftAtGrant(b *baseline, c baselineSpec) *baseline {
	endsEarly := func(f scenario.Fault) bool { return isDriftFromStart(f) && f.For < target.FaultsEnd(&b.sc) }
	grant, hasGrant := b.grant()
	if v.settings.Skew == nil || !hasGrant || !slices.ContainsFunc(b.sc.Faults, endsEarly) {
		return b
	}
	c.driftFrom = grant.firstSent - *v.settings.Skew // the holder asks up to that much sooner if its clock is not yet slow
	if c.driftFrom <= 0 {
		return b
	}
	return cmp.Or(v.baselineWith(c.participants, &c), b)
}

// withDriftFrom returns a calm scenario whose drift begins at some time, if the space allows that.
func (v *env) withDriftFrom(calm scenario.Scenario, from clock.Duration) scenario.Scenario {
	if from == 0 {
		return calm
	}
	moved, ok := v.Admit(calm, func(sc *scenario.Scenario) {
		for i, f := range sc.Faults {
			if isDriftFromStart(f) {
				sc.Faults[i].At = from
				sc.Faults[i].For = min(f.For, target.FaultsEnd(sc)-from)
			}
		}
	})
	if !ok {
		return calm
	}
	return moved
}

func isDriftFromStart(f scenario.Fault) bool { return f.Kind == fault.Rate && f.At == 0 }
