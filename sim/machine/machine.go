// Package machine calculates what the clocks of a machine show, and when the machine runs.
//
// It is a part of the simulator, which tests don't need to import.
package machine

import (
	"cmp"
	"driftlock/clock"
	"driftlock/internal/model/fault"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
	"slices"
)

// A Machine has three clocks. At some times it does not run.
type Machine struct {
	Wall, Boot Clock
	mono       Clock
	Paused     []Interval // messages wait until the machine goes on
	Down       []Interval // messages are lost, because it has crashed and may still be in quarantine
	Refusing   []Interval // the part of Down during which senders get an error
	Away       []Interval // Paused and Down

	errors []*scenario.Fault // during which a server answers with errors
}

// An edge is the beginning or the end of a fault.
type edge struct {
	at     int64
	fault  *scenario.Fault
	begins bool
}

// Set prepares the machine called name for a run. Conf is nil for a client.
func (m *Machine) Set(c scenario.Clock, faults []scenario.Fault, name string, conf *node.Config) {
	m.Wall.start(int64(c.Offset), c.Rate)
	m.mono.start(0, c.Rate)
	m.Boot.start(0, c.Rate)
	m.Paused, m.Down, m.Refusing, m.Away = m.Paused[:0], m.Down[:0], m.Refusing[:0], m.Away[:0]
	m.errors = nil
	var begins, ends []edge
	for i := range faults {
		f := &faults[i]
		if f.On != name {
			continue
		}
		begins = append(begins, edge{int64(f.At), f, true})
		if f.End() != scenario.Never {
			ends = append(ends, edge{f.End(), f, false})
		}
	}
	if len(begins) > 0 {
		edges := append(ends, begins...) // at the same instant, a fault ends before the next one begins
		slices.SortStableFunc(edges, func(a, b edge) int { return cmp.Compare(a.at, b.at) })
		m.changeClocks(c.Rate, edges)
		m.stop(edges, conf)
	}
}

// changeClocks applies faults to the clocks. Faults of the same kind never overlap.
func (m *Machine) changeClocks(usual clock.Rate, edges []edge) {
	rate, frozen, suspended := usual, false, false
	for _, e := range edges {
		jump := int64(0)
		switch e.fault.Kind {
		case fault.Step:
			jump = int64(e.fault.By)
		case fault.Freeze:
			frozen = e.begins
		case fault.Suspend:
			suspended = e.begins
		case fault.Rate:
			if rate = usual; e.begins {
				rate = e.fault.Rate
			}
		}
		m.Wall.change(e.at, jump, rate, frozen)
		m.mono.change(e.at, 0, rate, suspended)
		m.Boot.change(e.at, 0, rate, false)
	}
}

// stop sets the times at which the machine does not run.
func (m *Machine) stop(edges []edge, conf *node.Config) {
	for _, e := range edges {
		switch {
		case !e.begins:
		case fault.Of(e.fault.Kind).Has(fault.Stalls):
			m.Paused = append(m.Paused, Interval{e.at, e.fault.End()})
		case fault.Of(e.fault.Kind).Has(fault.Refuses):
			m.errors = append(m.errors, e.fault)
		case e.fault.Kind == fault.Crash:
			down := Interval{e.at, m.recovers(e.fault, conf)}
			m.Down = append(m.Down, down)
			if e.fault.Refuse {
				m.Refusing = append(m.Refusing, down)
			}
		}
	}
	m.Away = append(append(m.Away, m.Paused...), m.Down...)
	slices.SortFunc(m.Away, func(a, b Interval) int { return cmp.Compare(a.From, b.From) })
}

// recovers returns when the machine serves again after a crash. Its quarantine counts from the crash.
func (m *Machine) recovers(crash *scenario.Fault, conf *node.Config) int64 {
	up, at := crash.End(), int64(crash.At)
	if conf == nil || conf.Quarantine == 0 || up == scenario.Never {
		return up
	}
	c := m.Clock(scenario.ClockKind(conf.QuarantineOn))
	return max(up, c.Reach(at, c.At(at)+int64(conf.Quarantine)))
}

// Clock returns one of the clocks.
func (m *Machine) Clock(kind scenario.ClockKind) *Clock {
	switch kind {
	case scenario.Wall:
		return &m.Wall
	case scenario.Monotonic:
		return &m.mono
	}
	return &m.Boot
}

// Refusal returns the kind of the fault because of which a server answers with errors at a true time, or "".
func (m *Machine) Refusal(at int64) (kind string) {
	for _, f := range m.errors {
		if int64(f.At) <= at && at < f.End() {
			return f.Kind
		}
	}
	return ""
}

// Crashes returns when the machine first crashes in the interval, or the end of the interval if it does
// not.
func (m *Machine) Crashes(from, to int64) int64 {
	for _, d := range m.Down {
		if from <= d.From && d.From < to {
			return d.From
		}
	}
	return to
}

// Serves returns when the machine serves again that crashed at true time t.
func (m *Machine) Serves(t int64) int64 {
	for _, d := range m.Down {
		if d.From == t {
			return d.To
		}
	}
	return t
}

// An Interval is a part of true time. It does not include To.
type Interval struct{ From, To int64 }

// Past returns the first time from t on that is in none of the intervals, which must be sorted by From.
func Past(away []Interval, t int64) int64 {
	for _, a := range away {
		if a.From <= t && t < a.To {
			t = a.To
		}
	}
	return t
}

// Within reports whether t is in one of the intervals.
func Within(away []Interval, t int64) bool { return Past(away, t) != t }
