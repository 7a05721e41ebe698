package aim

import (
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// This file draws the scenarios without faults, from which all others of the aimed search derive. There are two, because each
// hides what the other shows. With a TTL of 8s:
//
//	together  c1 and c2 start at 0s, so one of them finds the lock taken, and waits or gives up
//	in turns  c1 starts at 0s, c2 at 10s and c3 at 20s, so even a rival that asks only once gets the lock after a fault
//
// A measurement of the margin needs a third, whose clocks drift as far as the space allows.

// baselines draws those scenarios.
type baselines struct {
	scope *scope
	runs  *runner
	code  *codeTraits
}

// Calmest is a Drawer that leaves out all it can. It draws as near to so many clients and servers as the space allows.
type Calmest struct{ Machines int64 }

func (Calmest) Int(_ string, low, _ int64) int64 { return low }
func (Calmest) Keep(string) int64                { return 0 }

func (c Calmest) Count(_ string, low, high int64) int64 { return min(max(c.Machines, low), high) }

// extreme is a Drawer of fault-free scenarios with clocks at the limits of the space.
type extreme struct {
	Calmest
	clocks space.Clocks
	nthTTL int // among those of the Lab
}

func (x extreme) Int(label string, low, high int64) int64 {
	if label == space.AskedTTL {
		return min(int64(x.nthTTL), high)
	}
	return low
}

var _ space.ClockDrawer = extreme{}

func (x extreme) Clocks() space.Clocks { return x.clocks }

// together is a fault-free scenario in which few clients compete from the start.
func (b *baselines) together() scenario.Scenario { return b.togetherWith(space.Clocks{}, 0) }

func (b *baselines) togetherWith(clocks space.Clocks, nthTTL int) scenario.Scenario {
	sc := b.runs.Draw(extreme{Calmest{2}, clocks, nthTTL})
	sc.Seed = 1
	return sc
}

// inTurns is a fault-free scenario with as many clients as there may be. Where they can start late, each does so after the
// lock of the one before has expired, so that even a rival that asks only once can get it.
func (b *baselines) inTurns(clocks space.Clocks, nthTTL int) scenario.Scenario {
	sc := b.runs.Draw(extreme{Calmest{scenario.MaxMachines}, clocks, nthTTL})
	sc.Seed = 2
	late, ok := b.scope.Admit(sc, func(late *scenario.Scenario) {
		for i := range late.Clients {
			if !late.Clients[i].Host {
				late.Clients[i].Start = sc.Lock.TTL * clock.Duration(i) * 5 / 4
			}
		}
	})
	if ok && rules.IsService(&sc) { // only the replicas of a service start one after another
		return late
	}
	return sc
}

// offsets returns the clocks that the aimed faults meet: exact ones, or the first client ahead and behind if the test
// has said how far.
func (b *baselines) offsets() []space.Clocks {
	sc := b.together()
	if !rules.IsService(&sc) || b.scope.settings.Skew == nil && !b.scope.settings.HasOffsets {
		return []space.Clocks{{}}
	}
	return []space.Clocks{{Ahead: sc.Clients[0].Name}, {Behind: sc.Clients[0].Name}}
}

// withWorstClocks returns a scenario without faults, whose clocks drift as far as is fair to every lease of the code. A
// drift that uses up the buffer of a short TTL is too much for a long one.
func (b *baselines) withWorstClocks(clocks space.Clocks, machines int64) scenario.Scenario {
	by := extreme{Calmest: Calmest{machines}, clocks: clocks}
	sc := b.runs.Draw(by)
	longest := max(b.code.longestTTL, sc.Lock.TTL)
	if !b.code.knowsTTL || sc.Lock.Buffer == 0 {
		longest = max(longest, clock.Duration(time.Hour))
	}
	forced := b.scope.forcedClasses()
	if longest == sc.Lock.TTL && len(forced) == 0 {
		return sc
	}
	sp := b.scope.Space.Buffer(time.Duration(sc.Lock.Buffer)).Fit(time.Duration(sc.Lock.TTL), time.Duration(longest))
	for _, class := range forced {
		sp = sp.Without(class)
	}
	fair := space.Draw(sp, by)
	sc.Nodes, sc.Clients, sc.Faults = fair.Nodes, fair.Clients, fair.Faults
	if len(forced) > 0 {
		sc.Network, sc.Aimed = fair.Network, fair.Aimed
	}
	return sc
}

// withoutLatency returns a scenario in which messages take next to no time, unless the space fixes their latency, or the
// code would then retry so often that a run takes long.
func (b *baselines) withoutLatency(sc scenario.Scenario) scenario.Scenario {
	quick := sc
	for _, path := range []*network.Path{&quick.Network.Request, &quick.Network.Reply} {
		path.Delay = network.Delay{Min: min(path.Delay.Min, searchplan.MeasuringLatency)}
	}
	if b.code.isBusy || !space.Contains(b.scope.Space, quick, sc) {
		return sc
	}
	return quick
}
