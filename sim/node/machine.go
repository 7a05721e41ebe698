package node

import (
	"math"

	"driftlock/clock"
)

// A Machine is the computer of a server or a client: its three clocks, and the times at which it does not run. Call
// [Machine.Plan] before you use it. Its methods take and return true time, in nanoseconds since the start of the run.
type Machine struct {
	Wall Clock // tells the date, and expires keys; it may jump and stop
	Boot Clock // counts from the start of the run, also while the machine is suspended
	mono Clock

	Paused   Intervals // messages wait until the machine goes on
	Down     Intervals // messages are lost, because the machine has crashed and may still be in quarantine
	Refusing Intervals // the part of Down during which senders get an error
	Away     Intervals // Paused and Down

	errors []*Fault // during which a server answers with errors
}

// Plan sets all that will happen to the machine, and replaces any earlier plan. The wall clock starts at offset, and
// all clocks run at rate. Conf has a server's quarantine, and is nil for a client.
func (m *Machine) Plan(offset clock.Duration, rate clock.Rate, conf *Config, faults ...Fault) {
	m.Wall.start(int64(offset), rate)
	m.mono.start(0, rate)
	m.Boot.start(0, rate)
	m.Paused, m.Down, m.Refusing, m.Away = m.Paused[:0], m.Down[:0], m.Refusing[:0], m.Away[:0]
	m.errors = nil
	if len(faults) > 0 {
		edges := edgesOf(faults)
		m.changeClocks(rate, edges)
		m.planDowntime(edges, conf)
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
