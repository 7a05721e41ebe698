package simtest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/run/fault"
	"driftlock/internal/run/inputs/drawn"
	"driftlock/sim"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/space"

	"pgregory.net/rapid"
)

// Scenarios generates the scenarios of a space, for [Run]. They shrink towards fewer machines and faults, exact
// clocks and a network without latency, as far as the space allows. For a workload, begin with
// sim.Service().TTL(ttl): half of the scenarios of [sim.Faulty] are too much for any lock.
//
// Run can run each scenario with your code, or with nil, in which case the clients do the steps that were drawn. A
// scenario must suit both uses, so it makes no demand that your code would have to know about. Its steps write to no
// resource, it sets no minimum validity, and it has no time by which a client must get the lock. Your code may still
// use p.Resource. The clock of p.Clock never jumps, and the drift factor is 0.01 unless the space sets it. Use [Draw]
// to vary these too. Scenarios panics if the space is not valid.
func Scenarios(sp sim.Space) *rapid.Generator[sim.Scenario] {
	if err := sp.Check(); err != nil {
		panic("simtest.Scenarios: " + err.Error())
	}
	sp = sp.Without("fence")
	return rapid.Custom(func(t *rapid.T) sim.Scenario {
		before := wordsRead(t)
		// Rapid prefers small numbers, so one draw alone would often repeat.
		seed := rapid.Uint64().Draw(t, "timing") + 0x9e3779b97f4a7c15*rapid.Uint64().Draw(t, "more timing")
		d := newDrawing(sp, space.Seeded(seed))
		sc := d.drawnBy(shrinkable{d, t, numbering{}})
		d.words = wordsRead(t) - before
		if file := chosenFile(); file != "" { // the other fields stay, because later draws may depend on them
			sc.About = drawn.Replaced + file
		}
		rememberDrawing(t.Name(), d, sc)
		return sc
	})
}

// Rates generates the rates of clocks that run up to bound fast or slow, often at the bound itself. They shrink
// towards an exact clock. Rates panics unless bound is from 0 to 90 %.
func Rates(bound clock.Drift) *rapid.Generator[clock.Rate] {
	if bound < 0 || bound > 900_000*clock.PPM {
		panic(fmt.Sprintf("simtest.Rates: a drift of %v: must be from 0 to 900000ppm", bound))
	}
	return rapid.Custom(func(t *rapid.T) clock.Rate {
		drift := part(t, "drift", bound)
		if rapid.Bool().Draw(t, "slow") {
			drift = -drift
		}
		return drift.Rate()
	})
}

// Networks generates networks in which a message takes up to latency one way, and up to the share loss of the
// messages is lost. Requests and replies are drawn separately. They shrink towards a perfect network. Networks
// panics unless latency is from 0 to 15 days and loss from 0 to 1.
func Networks(latency time.Duration, loss float64) *rapid.Generator[network.Config] {
	if err := sim.Tame().Latency(0, latency).Loss(loss).Check(); err != nil {
		panic("simtest.Networks: " + errors.Unwrap(err).Error())
	}
	paths := rapid.Custom(func(t *rapid.T) network.Path {
		longest := part(t, "latency", clock.Duration(latency))
		path := network.Path{Delay: network.Delay{Min: longest}, LossPPM: int(part(t, "loss", int64(loss*1e6)))}
		if jitter := part(t, "jitter", longest); jitter > 0 {
			path.Delay = network.Delay{Law: network.Uniform, Min: longest - jitter, Max: longest}
		}
		return path
	})
	return rapid.Custom(func(t *rapid.T) network.Config {
		return network.Config{Request: paths.Draw(t, "requests"), Reply: paths.Draw(t, "replies")}
	})
}

// Faults generates lists of up to six faults that can be added to a scenario, on its machines and at the scale of its
// TTL. They shrink towards fewer, earlier and shorter faults. No lock withstands all of them, so choose among the
// classes: "pause", "suspend", "death" (a client crashes), "crash" (a server does), "step", "rate", "freeze",
// "failover", "evict" and "flush". None means all. Faults panics if a class is unknown or sc is not valid.
func Faults(sc sim.Scenario, classes ...string) *rapid.Generator[[]scenario.Fault] {
	if err := sc.Check(); err != nil {
		panic("simtest.Faults: the scenario is not valid: " + err.Error())
	}
	if len(classes) == 0 {
		classes = faultClasses
	}
	for _, class := range classes {
		if !slices.Contains(faultClasses, class) {
			panic(fmt.Sprintf("simtest.Faults: no class is called %q; choose among %q", class, faultClasses))
		}
	}
	one := rapid.Custom(func(t *rapid.T) scenario.Fault {
		return drawFault(t, &sc, rapid.SampledFrom(classes).Draw(t, "class"))
	})
	return rapid.Map(rapid.SliceOfN(one, 0, 6), func(drawn []scenario.Fault) (valid []scenario.Fault) {
		for _, f := range drawn {
			with := sc
			with.Faults = append(slices.Concat(sc.Faults, valid), f)
			if with.Check() == nil { // faults of one kind must not overlap on a machine
				valid = append(valid, f)
			}
		}
		return valid
	})
}

var faultClasses = []string{
	fault.Pause, fault.Suspend, "death", fault.Crash, fault.Step, fault.Rate, fault.Freeze,
	fault.Failover, fault.Evict, fault.Flush,
}

func drawFault(t *rapid.T, sc *sim.Scenario, class string) scenario.Fault {
	clients, places := sc.Machines()
	machines := places[:len(sc.Nodes)]
	switch class {
	case fault.Suspend, "death":
		machines = clients
	case fault.Pause, fault.Step, fault.Rate, fault.Freeze:
		machines = slices.Concat(clients, machines)
	}
	if len(machines) == 0 {
		t.Skip("the scenario has no server")
	}
	f := scenario.Fault{Kind: class, On: rapid.SampledFrom(machines).Draw(t, "machine")}
	ttl := sc.Lock.TTL
	f.At = part(t, "start", min(sc.Until, rapid.SampledFrom([]clock.Duration{ttl, sc.Until}).Draw(t, "latest start")))
	size := max(part(t, "size", 3*ttl), ttl/100)
	switch class {
	case fault.Pause, fault.Suspend, fault.Freeze, fault.Crash:
		f.For = size
	case "death":
		f.Kind = fault.Crash
	case fault.Step:
		f.By = rapid.SampledFrom([]clock.Duration{size, -size}).Draw(t, "jump")
	case fault.Rate:
		f.For, f.Rate = size, Rates(100_000*clock.PPM).Draw(t, "rate")
	case fault.Failover:
		f.By = size
	case fault.Evict:
		f.Key = "*"
	}
	return f
}

// part draws from 0 to whole, in hundredths. Drawn directly, nearly all values of a large range would be tiny.
func part[T ~int64](t *rapid.T, label string, whole T) T {
	tens := rapid.Int64Range(0, 12).Draw(t, label+" in tens of percent") // beyond 10, so that the limit is frequent
	percent := T(min(10*tens+rapid.Int64Range(0, 9).Draw(t, label+" in percent"), 100))
	return whole * percent / 100
}

// Draw draws a scenario value by value, with a line in rapid's log for each. [Scenarios] is easier to read and
// shrinks faster. If your code runs in the scenario, tell sp the TTL of the code.
func Draw(t *rapid.T, sp sim.Space) sim.Scenario { return space.Draw(sp, drawer{t}) }

// A drawer is a space.Drawer that uses rapid for every choice.
type drawer struct{ t *rapid.T }

func (d drawer) Int(label string, low, high int64) int64 {
	return rapid.Int64Range(low, high).Draw(d.t, label)
}
