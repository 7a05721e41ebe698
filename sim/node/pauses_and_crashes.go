package node

import (
	"cmp"
	"slices"

	"driftlock/sim/internal/base/fault"
)

// planDowntime sets the times at which the machine is paused, is down, or answers with errors.
func (m *Machine) planDowntime(edges []edge, conf *Config) {
	for _, e := range edges {
		switch {
		case !e.begins:
		case e.fault.Kind.has(fault.Stalls):
			m.Paused = append(m.Paused, Interval{e.at, e.fault.end()})
		case e.fault.Kind.has(fault.Refuses):
			m.errors = append(m.errors, e.fault)
		case e.fault.Kind == Crash:
			down := Interval{e.at, m.endOfQuarantine(e.fault, conf)}
			m.Down = append(m.Down, down)
			if e.fault.Refuse {
				m.Refusing = append(m.Refusing, down)
			}
		}
	}
	m.Away = append(append(m.Away, m.Paused...), m.Down...)
	slices.SortFunc(m.Away, func(a, b Interval) int { return cmp.Compare(a.From, b.From) })
}

// endOfQuarantine returns when the machine serves again after a crash. Its quarantine counts from the crash.
func (m *Machine) endOfQuarantine(crash *Fault, conf *Config) int64 {
	up, at := crash.end(), int64(crash.At)
	if conf == nil || conf.Quarantine == 0 || up == Never {
		return up
	}
	c := m.Clock(ClockKind(conf.QuarantineOn))
	return max(up, c.Reach(at, c.At(at)+int64(conf.Quarantine)))
}

// Refusal returns the kind of the fault because of which a server answers with errors at a true time, or "".
func (m *Machine) Refusal(at int64) FaultKind {
	for _, f := range m.errors {
		if int64(f.At) <= at && at < f.end() {
			return f.Kind
		}
	}
	return ""
}

// FirstCrash returns when the machine first crashes between two true times. If it does not crash then, the result is to.
func (m *Machine) FirstCrash(from, to int64) int64 {
	for _, d := range m.Down {
		if from <= d.From && d.From < to {
			return d.From
		}
	}
	return to
}

// Recovery returns when the machine serves again after its crash at true time t, or Never. If no crash begins at t, the
// result is t.
func (m *Machine) Recovery(t int64) int64 {
	for _, d := range m.Down {
		if d.From == t {
			return d.To
		}
	}
	return t
}

// Booted returns when the machine last restarted before true time now, or 0 if it has not restarted.
// A restart counts from the end of its quarantine.
func (m *Machine) Booted(now int64) (at int64) {
	for _, down := range m.Down {
		if down.To <= now {
			at = max(at, down.To)
		}
	}
	return at
}
