package judge

import (
	"cmp"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/fault"
	"driftlock/internal/model/rules"
	"driftlock/internal/model/settings"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// extreme is a Drawer of calm scenarios with clocks at the limits of the space.
type extreme struct {
	calmest
	clocks settings.Clocks
}

var _ settings.ClockDrawer = extreme{}

func (x extreme) Clocks() settings.Clocks { return x.clocks }

// calmWith returns a calm scenario with few clients and with such clocks, which is long enough for a lease.
func (a *aimer) calmWith(clocks settings.Clocks, lease clock.Duration) scenario.Scenario {
	by := extreme{calmest{2}, clocks}
	sc := a.draw(by)
	sc.Seed = 1
	fitted := func(ttl clock.Duration) scenario.Scenario {
		return space.Draw(a.space.Fit(time.Duration(sc.Lock.TTL), time.Duration(ttl)), by)
	}
	if lease > sc.Lock.TTL {
		sc.Until = faultsEnd(new(fitted(lease))) + sc.Service.Recovery
	}
	longest := a.longestTTL
	if isUnknown := !a.settings.HasTTL && len(a.ttls) == 0; isUnknown || lease > sc.Lock.TTL {
		longest = max(longest, 2*lease, clock.Duration(time.Hour))
	}
	if lease > 0 && longest > sc.Lock.TTL { // a drift that is fair to a short TTL is too much for a long one
		fair := fitted(longest)
		sc.Nodes, sc.Clients, sc.Faults = fair.Nodes, fair.Clients, fair.Faults
	}
	return sc
}

// offsets returns the clocks that the aimed faults meet: exact ones, or the first client ahead and behind if the test
// has said how far.
func (a *aimer) offsets() []settings.Clocks {
	sc := a.together()
	if !rules.AimedClocks.In(&sc) || a.settings.Skew == nil && !a.settings.HasOffsets {
		return []settings.Clocks{{}}
	}
	return []settings.Clocks{{Ahead: sc.Clients[0].Name}, {Behind: sc.Clients[0].Name}}
}

// withStep returns a scenario in which a client's wall clock steps. With a Skew, it steps by all of that instead.
func (a *aimer) withStep(sc scenario.Scenario, client int, at, by clock.Duration) (_ scenario.Scenario, ok bool) {
	if most := a.settings.Skew; most != nil {
		by = *most * clock.Duration(cmp.Compare(by, 0))
	}
	return a.withStepBy(sc, client, at, by)
}

// withStepBy returns a scenario with such a step. With a Skew, the step goes from one side of true time to the other,
// or is half as large if the space has no offsets.
func (a *aimer) withStepBy(sc scenario.Scenario, client int, at, by clock.Duration) (_ scenario.Scenario, ok bool) {
	sc, ok = a.admit(sc, func(sc *scenario.Scenario) {
		c := &sc.Clients[client]
		if a.settings.Skew != nil {
			if by /= 2; a.settings.Allows("offset") {
				c.Clock.Offset, by = -by, 2*by
			}
			isDrift := func(f scenario.Fault) bool { return f.On == c.Name && f.Kind == fault.Rate }
			sc.Faults = slices.DeleteFunc(sc.Faults, isDrift) // the step may use up all of the skew
		}
		sc.Faults = append(sc.Faults, scenario.Fault{Kind: fault.Step, On: c.Name, At: at, By: by})
	})
	return sc, ok && a.settings.Allows(fault.Step)
}

// stepBySkew steps the clocks of the first client and of each host by all of a set Skew, in both directions: early, and in the middle of the
// faults. Code that only reads its clock makes no call to aim at.
func (a *aimer) stepBySkew() {
	sc := a.together()
	if a.settings.Skew == nil || !rules.AimedClocks.In(&sc) {
		return
	}
	for _, client := range append([]int{0}, hostsOf(&sc)...) {
		for _, at := range []clock.Duration{sc.Lock.TTL / 10, faultsEnd(&sc) / 10, faultsEnd(&sc) / 2} {
			for _, direction := range []clock.Duration{-1, 1} {
				if a.failed == nil {
					a.run(a.withStep(sc, client, at, direction))
				}
			}
		}
		// A step back can delay a timer by as much, and code may notice only when that fires.
		if outlasted := faultsEnd(&sc) / 2; outlasted < *a.settings.Skew && a.failed == nil {
			a.run(a.withStepBy(sc, client, sc.Lock.TTL/10, -outlasted))
		}
	}
}

// hostsOf returns the numbers of the clients that are hosts. It leaves out stores: leases expire on their clocks, so no
// code withstands a large step there.
func hostsOf(sc *scenario.Scenario) (hosts []int) {
	for i := range sc.Clients {
		if sc.Clients[i].Host && sc.Clients[i].Store == "" {
			hosts = append(hosts, i)
		}
	}
	return hosts
}
