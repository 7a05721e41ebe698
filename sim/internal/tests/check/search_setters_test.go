package check_test

import (
	"slices"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/scenario"

	"pgregory.net/rapid"
)

// A setter is one of a space, with what it promises of every scenario.
type setter struct {
	name, group string // of one group, a space has at most one
	set         func(sim.Space) sim.Space
	kept        func(*scenario.Scenario) bool
}

// faultsOf returns those of a scenario, with each aimed one as the ordinary fault that it becomes.
func faultsOf(sc *scenario.Scenario) []scenario.Fault {
	all := slices.Clone(sc.Faults)
	for _, a := range sc.Aimed {
		f := scenario.Fault{Kind: fault.Aimed(a.Kind).Like, On: a.On, For: a.For}
		if fault.Aimed(a.Kind).OnMessage() {
			f.Kind = "message"
		}
		all = append(all, f)
	}
	return all
}

func none(is func(scenario.Fault) bool) func(*scenario.Scenario) bool {
	return func(sc *scenario.Scenario) bool { return !slices.ContainsFunc(faultsOf(sc), is) }
}

func without(class, kind string) setter {
	set := func(sp sim.Space) sim.Space { return sp.Without(class) }
	return setter{"Without " + class, class, set, none(func(f scenario.Fault) bool { return f.Kind == kind })}
}

func endsProgram(f scenario.Fault) bool { return fault.Of(f.Kind).Has(fault.EndsProgram) }

var setters = []setter{
	without("pause", fault.Pause), without("death", fault.Crash), without("step", fault.Step),
	without("reset", fault.Reset), without("shutdown", fault.Shutdown), without("message", "message"),
	{"Without partition", "partition", func(sp sim.Space) sim.Space { return sp.Without("partition") },
		func(sc *scenario.Scenario) bool { return len(sc.Network.Cuts) == 0 }},
	{"Without restart", "restart", func(sp sim.Space) sim.Space { return sp.Without("restart") },
		none(func(f scenario.Fault) bool { return endsProgram(f) && f.For > 0 })},
	{"With restart", "restart", func(sp sim.Space) sim.Space { return sp.With("restart") },
		none(func(f scenario.Fault) bool { return endsProgram(f) && f.For == 0 })},
	{"Durable", "durable", sim.Space.Durable, none(func(f scenario.Fault) bool { return endsProgram(f) && f.On == "leases" })},
	{"Pauses", "pause", func(sp sim.Space) sim.Space { return sp.Pauses(2*time.Second, 12*time.Second) },
		none(func(f scenario.Fault) bool { return f.Kind == fault.Pause && (f.For < 2*second || f.For > 12*second) })},
	{"Length", "length", func(sp sim.Space) sim.Space { return sp.Length(40 * time.Second) },
		func(sc *scenario.Scenario) bool { return rules.RecoveryFrom(sc) == int64(40*second) }},
	{"Latency", "latency", func(sp sim.Space) sim.Space { return sp.Latency(time.Millisecond, 3*time.Millisecond) },
		func(sc *scenario.Scenario) bool { return time.Duration(sc.Network.Reply.Delay.Min) == time.Millisecond }},
	{"Skew", "skew", func(sp sim.Space) sim.Space { return sp.Skew(300 * time.Millisecond) },
		func(sc *scenario.Scenario) bool { return time.Duration(machine.Skew(sc)) <= 300*time.Millisecond }},
	{"Drift", "drift", func(sp sim.Space) sim.Space { return sp.Drift(100 * clock.PPM) },
		func(sc *scenario.Scenario) bool { return scenario.ClockBound{}.Including(sc).DriftPPM <= 100 }},
	{"Clients", "clients", func(sp sim.Space) sim.Space { return sp.Clients(2, 2) },
		func(sc *scenario.Scenario) bool { return len(sc.Clients)-len(sc.Hosts()) == 2 }},
}

// endsInTime is what every space of a service promises: no fault reaches into the recovery period.
func endsInTime(sc *scenario.Scenario) bool {
	for _, cut := range sc.Network.Cuts {
		if cut.For == 0 || int64(cut.At+cut.For) > rules.RecoveryFrom(sc) {
			return false
		}
	}
	return !slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool {
		return f.Kind != fault.Rate && int64(f.At+f.For) > rules.RecoveryFrom(sc)
	})
}

func TestAimedScenariosKeepTheSetters(t *testing.T) {
	onMachines(t)
	spaces := 24
	if testkit.IsLong() {
		spaces = 400
	}
	some := rapid.SliceOfNDistinct(rapid.SampledFrom(setters), 0, 4, func(s setter) string { return s.group })
	for seed := range spaces {
		chosen, sp := some.Example(seed), sim.Service().Nodes(0, 0).Hosts("leases")
		own := setters[seed%len(setters)] // so that each is tried
		chosen = append(slices.DeleteFunc(chosen, func(s setter) bool { return s.group == own.group }), own)
		for _, s := range chosen {
			sp = s.set(sp)
		}
		j := newJudge(t, exporter, leaseHost)
		j = watched(j, func(sc scenario.Scenario) {
			for _, s := range append(chosen, setter{name: "the calm time", kept: endsInTime}) {
				if !s.kept(&sc) {
					t.Fatalf("space %d breaks %s in\n%s", seed, s.name, sc.AppendJSON(nil))
				}
			}
		})
		s := search.New(j, space.Space(sp), search.Config{})
		if o := searchtest.Aim(s); o != nil || s.Coverage.Aimed < 5 {
			t.Fatalf("space %d: %d runs, and the failure %v", seed, s.Coverage.Aimed, o)
		}
	}
}
