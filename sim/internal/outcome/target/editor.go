package target

import (
	"cmp"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// OutlastingTTLs is for how many TTLs a fault lasts that is to outlast any lease. A longer one only costs time.
const OutlastingTTLs = 3

// An Editor adds faults to scenarios, as far as a space allows.
type Editor struct {
	space    space.Space
	settings space.Settings
}

// NewEditor returns the Editor for a space.
func NewEditor(sp space.Space) Editor { return Editor{sp, sp.Settings()} }

// Admit returns a changed copy of a scenario, and whether that is still of the space.
func (e *Editor) Admit(sc scenario.Scenario, change func(*scenario.Scenario)) (_ scenario.Scenario, ok bool) {
	changed := sc.Clone()
	change(&changed)
	return changed, changed.Check() == nil && space.Contains(e.space, changed, sc)
}

// WithFaults is Admit for further faults.
func (e *Editor) WithFaults(sc scenario.Scenario, faults ...scenario.Fault) (_ scenario.Scenario, ok bool) {
	return e.Admit(sc, func(sc *scenario.Scenario) { sc.Faults = append(sc.Faults, faults...) })
}

// WithAimed returns a scenario with a further fault at a target, if the space has that.
func (e *Editor) WithAimed(sc scenario.Scenario, t *Target, kind string, lasts clock.Duration) (_ scenario.Scenario, ok bool) {
	return space.Admit(e.space, sc, t.Aim(scenario.AimedKind(kind), lasts), t.SentAt())
}

// WithCuts returns a scenario with further partitions, if the space allows them.
func (e *Editor) WithCuts(sc scenario.Scenario, cuts ...network.Cut) (_ scenario.Scenario, ok bool) {
	for _, cut := range cuts {
		sc = e.settings.Lengthen(sc, cut.At+cut.For+sc.Lock.TTL)
	}
	sc, ok = e.Admit(sc, func(sc *scenario.Scenario) { sc.Network.Cuts = append(sc.Network.Cuts, cuts...) })
	return sc, ok && e.settings.Allows("partition")
}

// WithStep returns a scenario in which a client's wall clock steps. With a Skew, it steps by all of that instead.
func (e *Editor) WithStep(sc scenario.Scenario, client int, at, by clock.Duration) (_ scenario.Scenario, ok bool) {
	if most := e.settings.Skew; most != nil {
		by = *most * clock.Duration(cmp.Compare(by, 0))
	}
	return e.WithStepBy(sc, client, at, by)
}

// WithStepBy returns a scenario with such a step. A Step of the space limits it. With a Skew, it goes from one side of true time to the other,
// or is half as large if the space has no offsets.
func (e *Editor) WithStepBy(sc scenario.Scenario, client int, at, by clock.Duration) (_ scenario.Scenario, ok bool) {
	if most := e.settings.Step; most != nil {
		by = min(max(by, -*most), *most)
	}
	sc, ok = e.Admit(sc, func(sc *scenario.Scenario) {
		c := &sc.Clients[client]
		if e.settings.Skew != nil {
			if e.settings.Allows("offset") {
				c.Clock.Offset = -by / 2
			} else {
				by /= 2
			}
			isDrift := func(f scenario.Fault) bool { return f.On == c.Name && f.Kind == fault.Rate }
			sc.Faults = slices.DeleteFunc(sc.Faults, isDrift) // the step may use up all of the skew
		}
		sc.Faults = append(sc.Faults, scenario.Fault{Kind: fault.Step, On: c.Name, At: at, By: by})
	})
	return sc, ok && e.settings.Allows(fault.Step)
}

// MayRestart reports whether the space lets a client or a host crash and start again.
func (e *Editor) MayRestart(c scenario.Client) bool {
	return e.settings.Allows("death") && e.settings.Allows("restart") && (!c.Host || e.settings.HostsEnd)
}

// Isolation returns the partition in which a client can reach no machine for a while, except some.
func Isolation(sc *scenario.Scenario, client int, from, until clock.Duration, spared []string) network.Cut {
	clients, places := sc.Machines()
	others := slices.DeleteFunc(slices.Concat(places[:len(sc.Nodes)], clients), func(name string) bool {
		return name == clients[client] || slices.Contains(spared, name)
	})
	return network.Cut{From: []string{clients[client]}, To: others, At: from, For: until - from}
}

// FaultsEnd returns the time by which a fault should be over.
func FaultsEnd(sc *scenario.Scenario) clock.Duration {
	return clock.Duration(min(rules.RecoveryFrom(sc), int64(sc.Until)))
}

// HasRivals reports whether a scenario has several clients that are no hosts.
func HasRivals(sc *scenario.Scenario) bool { return len(sc.Clients)-len(sc.Hosts()) > 1 }

// Latency returns the longest time that a reply takes without a fault.
func Latency(sc *scenario.Scenario) clock.Duration {
	return max(sc.Network.Reply.Delay.Min, sc.Network.Reply.Delay.Max)
}

// Rivals returns the numbers of the clients that may compete with a holder.
func Rivals(sc *scenario.Scenario, holder int) (numbers []int) {
	for i, c := range sc.Clients {
		if i != holder && !c.Host {
			numbers = append(numbers, i)
		}
	}
	return numbers
}

// Ages is longer than any lease.
const Ages = clock.Duration(400 * 24 * time.Hour)

// WithTimeSkipped returns a scenario in which the wall clocks of all machines but one client jump ahead, so that the leases of
// that client expire. No space has such a scenario.
func WithTimeSkipped(sc scenario.Scenario, client int, at, by clock.Duration) scenario.Scenario {
	sc = sc.Clone()
	skip := func(machine string) {
		sc.Faults = append(sc.Faults, scenario.Fault{Kind: fault.Step, On: machine, At: at, By: by})
	}
	for _, n := range sc.Nodes {
		if n.Alias == "" {
			skip(n.Name)
		}
	}
	for i, c := range sc.Clients {
		if i != client && !c.User {
			skip(c.Name)
		}
	}
	return sc
}
