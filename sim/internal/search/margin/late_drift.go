package margin

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// In a space with a Skew, a clock drifts only until it reaches that limit. With a drift of 1 % and a skew of 500 ms, that
// takes 50 s, so a lease that begins after a minute would be measured with exact clocks. This file moves the drift to
// the grant or the renewal that is measured.

// withDriftAtGrant returns a baseline like b in which the drift begins just before the grant, or else b.
func (v *env) withDriftAtGrant(b *baseline, c baselineSpec) *baseline {
	grant, hasGrant := b.grant()
	if !hasGrant {
		return b
	}
	return cmp.Or(v.withDriftAt(b, c, grant), b)
}

// remeasureWithDrift measures a renewal again if the drift has ended before its lease did, and returns the estimate with
// the lesser margin. Known are the estimates of other seeds.
func (m *measurement) remeasureWithDrift(f estimate, r *cutResult, known []estimate) estimate {
	b, a, hasMoved := m.withDriftAtRenewal(r.baseline, r.cutPoint, r.lease())
	if !hasMoved {
		return f
	}
	again, _ := m.measureCutPoint(b, a, nil, known)
	if again.margin == nil || again.margin.Is > f.margin.Is {
		return f
	}
	return again
}

// withDriftAtRenewal returns a baseline like b in which the drift begins just before a renewal, and the cut point of that
// renewal there. The lease is for how long the renewal keeps rivals out. It reports false if the drift of b lasts as
// long anyway, or if the holder does not get to that renewal with the later drift.
func (m *measurement) withDriftAtRenewal(b *baseline, a cutPoint, lease clock.Duration) (_ *baseline, _ cutPoint, ok bool) {
	endsEarly := func(f scenario.Fault) bool { return isDrift(f) && f.At+f.For < a.lastAnswered+lease }
	if !a.isRenewal() || !slices.ContainsFunc(b.sc.Faults, endsEarly) {
		return b, a, false
	}
	moved := m.withDriftAt(b, m.spec, a)
	if moved != nil && len(b.unreachableVoters) > 0 {
		moved = m.withBareMajority(moved)
	}
	if moved == nil {
		return b, a, false
	}
	same := slices.DeleteFunc(moved.renewals(), func(other cutPoint) bool { return other.renewal != a.renewal })
	if len(same) == 0 {
		return b, a, false
	}
	distance := func(other cutPoint) clock.Duration {
		return max(other.firstSent-a.firstSent, a.firstSent-other.firstSent)
	}
	return moved, slices.MinFunc(same, func(x, y cutPoint) int { return cmp.Compare(distance(x), distance(y)) }), true
}

// withDriftAt returns a baseline like b in which the drift begins just before a cut point. It returns nil if there is no
// drift to move, or if the holder does not get to its work with the later drift.
func (v *env) withDriftAt(b *baseline, c baselineSpec, a cutPoint) *baseline {
	if v.settings.Skew == nil || !slices.ContainsFunc(b.sc.Faults, isDrift) {
		return nil
	}
	sooner := 2*mostDriftBy(&b.sc, a.firstSent) + b.connectTime() // the holder may ask sooner if no clock has drifted yet
	c.driftFrom = a.firstSent - sooner
	if c.driftFrom <= 0 {
		return nil
	}
	return v.baselineWith(c.participants, &c)
}

// withRatesFromGrant returns a baseline that is the same as b until the holder asks for its lease. From then on, the clients'
// clocks have the rates that they have in another scenario. It returns nil if b is nil, or if the space rules that out.
func (v *env) withRatesFromGrant(b *baseline, other scenario.Scenario) *baseline {
	if b == nil {
		return nil
	}
	grant, hasGrant := b.grant()
	lasts := target.FaultsEnd(&b.sc) - grant.firstSent - 1
	var changes []scenario.Fault
	for i, c := range other.Clients {
		if c.Clock.Rate != b.sc.Clients[i].Clock.Rate {
			changes = append(changes, scenario.Fault{Kind: fault.Rate, On: c.Name, At: grant.firstSent, For: lasts, Rate: c.Clock.Rate})
		}
	}
	if !hasGrant || len(changes) == 0 {
		return nil
	}
	return baselineOf(v.try(v.WithFaults(b.sc, changes...)), v.Work, b.holder)
}

// mostDriftBy returns the most that a clock has gained or lost by some time.
func mostDriftBy(sc *scenario.Scenario, by clock.Duration) (most clock.Duration) {
	for _, f := range sc.Faults {
		if lasts := min(f.For, by-f.At); isDrift(f) && lasts > 0 {
			gain := clock.Duration(f.Rate.Elapsed(int64(lasts))) - lasts
			most = max(most, gain, -gain)
		}
	}
	return most
}

// withDriftFrom returns a fault-free scenario whose drift begins at some time, if the space allows that. The drift may then
// go on in the recovery period, as it does without a Skew.
func (v *env) withDriftFrom(faultFree scenario.Scenario, from clock.Duration) scenario.Scenario {
	if from == 0 {
		return faultFree
	}
	moved, ok := v.Admit(faultFree, func(sc *scenario.Scenario) {
		for i, f := range sc.Faults {
			if isDrift(f) && f.At == 0 {
				sc.Faults[i].At = from
			}
		}
	})
	if !ok {
		return faultFree
	}
	return moved
}

// repeatedAt returns how much true time a wait of the holder takes if it begins at another time. Its clock counts the wait,
// and is slow only until the drift ends. So a sleep of 10 s may take 10.05 s during the lease, and 10 s after a long pause.
func (b *baseline) repeatedAt(at clock.Duration, wait span) clock.Duration {
	var m node.Machine
	holder := b.sc.Clients[b.holder]
	machine.Set(&m, holder.Clock, b.sc.Faults, holder.Name, nil)
	counted := m.Boot.At(int64(wait.until)) - m.Boot.At(int64(wait.from))
	return clock.Duration(m.Boot.Reach(int64(at), m.Boot.At(int64(at))+counted)) - at
}

// isDrift recognizes a fault that stands for the rate of a clock, as under a Skew, in a scenario that has no other.
func isDrift(f scenario.Fault) bool { return f.Kind == fault.Rate }
