package page

// The machines of a chart, with their clocks and faults.

import (
	"cmp"
	"slices"

	"driftlock/sim/internal/base/arith"
	kinds "driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// A lane is a machine. Clients come first, then servers, then resources.
type lane struct {
	Name   string `json:"name"`
	Role   string `json:"role"`             // "client", "user", "host", "server" or "resource"
	Speed  string `json:"speed,omitempty"`  // of its clock, unless that is right
	Offset string `json:"offset,omitempty"` // of its wall clock at the start, such as "1s behind"
	// Clock has pairs of a true time and what the clock has gained by then. In between it gains evenly. It is
	// the clock that a client's program uses, or by which a server's keys expire.
	Clock [][2]int64 `json:"clock,omitempty"`
}

type fault struct {
	span
	Lane int    `json:"lane"`
	Text string `json:"text"`
}

func roleOf(c scenario.Client) string {
	switch {
	case c.User:
		return "user"
	case c.Host:
		return "host"
	}
	return "client"
}

// offsetOf returns "" for a clock that starts at the true time.
func offsetOf(c scenario.Clock) string {
	switch {
	case c.Offset > 0:
		return arith.Span(c.Offset) + " ahead"
	case c.Offset < 0:
		return arith.Span(-c.Offset) + " behind"
	}
	return ""
}

func (b *builder) addLanes() {
	sc := &b.h.Scenario
	for i, c := range sc.Clients {
		gains := b.gains(c.Name, c.Clock, machine.ClockOf(sc, i))
		b.Lanes = append(b.Lanes, lane{c.Name, roleOf(c), scenario.Speed(c.Clock.Rate), offsetOf(c.Clock), gains})
	}
	for i, address := range sc.Nodes {
		if b.laneOf(address.Name) == noLane {
			continue
		}
		n := sc.Nodes[sc.Server(i)]
		gains := b.gains(n.Name, n.Clock, scenario.Wall)
		b.Lanes = append(b.Lanes, lane{address.Name, "server", scenario.Speed(n.Clock.Rate), offsetOf(n.Clock), gains})
	}
	for _, r := range sc.Resources {
		b.Lanes = append(b.Lanes, lane{Name: r.Name, Role: "resource"})
	}
}

// gains samples a clock wherever a fault may bend it or make it jump.
func (b *builder) gains(name string, c scenario.Clock, kind scenario.ClockKind) (points [][2]int64) {
	var m node.Machine
	machine.Set(&m, c, b.h.Scenario.Faults, name, nil)
	var edges []int64
	for _, f := range b.h.Scenario.Faults {
		if f.On == name {
			edges = append(edges, max(0, int64(f.At)-1), int64(f.At), min(f.End(), b.End))
		}
	}
	edges = excerpt(b, "samples of the clock of "+name, edges, b.events/4, func(at *int64) int64 {
		return span{*at, *at}.distance(b.At)
	})
	edges = append(edges, 0, b.End)
	slices.Sort(edges)
	clock := m.Clock(kind)
	for _, at := range slices.Compact(edges) {
		points = append(points, [2]int64{at, clock.At(at) - clock.At(0) - at})
	}
	return points
}

// drawnEnd returns where the bar of a fault ends.
func drawnEnd(f scenario.Fault) int64 {
	if f.Kind == kinds.Crash {
		return f.End() // it may be for good
	}
	return int64(f.At + f.For)
}

func (b *builder) addFaults() {
	sc := &b.h.Scenario
	var all []fault
	add := func(machine string, from, to int64, text string) {
		if from <= b.End && b.laneOf(machine) != noLane {
			all = append(all, fault{b.within(from, to), b.laneOf(machine), clip(text)})
		}
	}
	for _, f := range sc.Faults {
		add(f.On, int64(f.At), drawnEnd(f), f.Says(sc, []string{f.On}))
	}
	for _, c := range sc.Network.Cuts {
		end := int64(c.At) + cmp.Or(int64(c.For), b.End)
		for _, name := range c.From {
			add(name, int64(c.At), end, "cannot reach "+scenario.Names(c.To))
		}
		for _, name := range c.To {
			add(name, int64(c.At), end, "unreachable from "+scenario.Names(c.From))
		}
	}
	b.Faults = excerpt(b, "faults", all, b.events/8, func(f *fault) int64 { return f.distance(b.At) })
}
