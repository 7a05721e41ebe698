package node

import (
	"cmp"
	"slices"

	"driftlock/sim/internal/base/fault"
)

// This file has when a machine is paused, is down, or answers with errors.

// stop sets the times at which the machine does not run.
func (m *Machine) stop(edges []edge, conf *Config) {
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
func (m *Machine) recovers(crash *Fault, conf *Config) int64 {
	up, at := crash.End(), int64(crash.At)
	if conf == nil || conf.Quarantine == 0 || up == Never {
		return up
	}
	c := m.Clock(ClockKind(conf.QuarantineOn))
	return max(up, c.Reach(at, c.At(at)+int64(conf.Quarantine)))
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

// Booted returns when the machine came up last before a true time, or 0 if it has not restarted.
func (m *Machine) Booted(now int64) (at int64) {
	for _, down := range m.Down {
		if down.To <= now {
			at = max(at, down.To)
		}
	}
	return at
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
