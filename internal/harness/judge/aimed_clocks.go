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

// calmWith returns a calm scenario with few clients, and with such clocks. A drift that is fair to the code's TTLs may be
// too much for a longer lease, so it takes one into account.
func (a *aimer) calmWith(clocks settings.Clocks, lease clock.Duration) scenario.Scenario {
	sc := a.draw(extreme{calmest{2}, clocks})
	if sc.Seed = 1; lease > sc.Lock.TTL {
		fair := space.Draw(a.space.Fit(time.Duration(sc.Lock.TTL), time.Duration(lease)), extreme{calmest{2}, clocks})
		fair.Seed, fair.Service, fair.Until = sc.Seed, sc.Service, faultsEnd(&fair)+sc.Service.Recovery
		return fair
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

// withStep returns a scenario in which a client's wall clock steps. With a Skew, it steps by all of that instead, from
// one end of the band to the other.
func (a *aimer) withStep(sc scenario.Scenario, client int, at, by clock.Duration) (_ scenario.Scenario, ok bool) {
	sc, ok = a.admit(sc, func(sc *scenario.Scenario) {
		c := &sc.Clients[client]
		if most := a.settings.Skew; most != nil {
			by = *most / 2 * clock.Duration(cmp.Compare(by, 0))
			if a.settings.Allows("offset") {
				c.Clock.Offset, by = -by, 2*by
			}
			sc.Faults = slices.DeleteFunc(sc.Faults, func(f scenario.Fault) bool { return f.On == c.Name && f.Kind == fault.Rate })
		}
		sc.Faults = append(sc.Faults, scenario.Fault{Kind: fault.Step, On: c.Name, At: at, By: by})
	})
	return sc, ok && a.settings.Allows(fault.Step)
}

// stepBySkew steps the first client's clock by all of a set Skew, in both directions: early, and in the middle of the
// faults. Code that only reads its clock makes no call to aim at.
func (a *aimer) stepBySkew() {
	sc := a.together()
	if a.settings.Skew == nil || !rules.AimedClocks.In(&sc) {
		return
	}
	for _, at := range []clock.Duration{sc.Lock.TTL / 10, faultsEnd(&sc) / 10, faultsEnd(&sc) / 2} {
		for _, direction := range []clock.Duration{-1, 1} {
			if a.failed == nil {
				a.run(a.withStep(sc, 0, at, direction))
			}
		}
	}
}
