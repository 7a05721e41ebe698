package node

import (
	"cmp"
	"math"
	"slices"

	"driftlock/clock"
)

// A Machine has three clocks. At some times it does not run.
type Machine struct {
	Wall, Boot Clock
	mono       Clock
	Paused     []Interval // messages wait until the machine goes on
	Down       []Interval // messages are lost, because it has crashed and may still be in quarantine
	Refusing   []Interval // the part of Down during which senders get an error
	Away       []Interval // Paused and Down

	errors []*Fault // during which a server answers with errors
}

// An edge is the beginning or the end of a fault.
type edge struct {
	at     int64
	fault  *Fault
	begins bool
}

// Plan sets the clocks of the machine, and all that will happen to it. Conf is nil for a client.
func (m *Machine) Plan(offset clock.Duration, rate clock.Rate, conf *Config, faults ...Fault) {
	m.Wall.start(int64(offset), rate)
	m.mono.start(0, rate)
	m.Boot.start(0, rate)
	m.Paused, m.Down, m.Refusing, m.Away = m.Paused[:0], m.Down[:0], m.Refusing[:0], m.Away[:0]
	m.errors = nil
	var begins, ends []edge
	for i := range faults {
		f := &faults[i]
		begins = append(begins, edge{int64(f.At), f, true})
		if f.End() != Never {
			ends = append(ends, edge{f.End(), f, false})
		}
	}
	if len(begins) > 0 {
		edges := append(ends, begins...) // at the same instant, a fault ends before the next one begins
		slices.SortStableFunc(edges, func(a, b edge) int { return cmp.Compare(a.at, b.at) })
		m.changeClocks(rate, edges)
		m.stop(edges, conf)
	}
}

// Clock returns one of the clocks.
func (m *Machine) Clock(kind ClockKind) *Clock {
	switch kind {
	case Wall:
		return &m.Wall
	case Monotonic:
		return &m.mono
	}
	return &m.Boot
}

// Never is an instant that no run reaches.
const Never = math.MaxInt64

// A ClockKind names one of a machine's clocks.
type ClockKind string

const (
	Boot      ClockKind = "boot"      // never jumps or stops; the default
	Monotonic ClockKind = "monotonic" // stops while the machine is suspended
	Wall      ClockKind = "wall"      // may jump and stop
)

// A Fault is something that happens to one machine. Its fields are those of scenario.Fault.
type Fault struct {
	Kind        string
	At, For, By clock.Duration
	Rate        clock.Rate
	Refuse      bool
}

// End returns the true time at which the fault ends, or Never.
func (f *Fault) End() int64 {
	if f.For == 0 {
		return Never
	}
	return int64(f.At) + int64(f.For)
}
