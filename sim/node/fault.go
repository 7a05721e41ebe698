package node

import (
	"cmp"
	"errors"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
)

// A Fault is something that happens to one [Machine]. Two faults of the same kind must not overlap.
type Fault struct {
	Kind   FaultKind
	At     clock.Duration // the true time at which it begins
	For    clock.Duration // how long it lasts; 0 means for good. A ClockStep has no duration
	By     clock.Duration // how far a ClockStep moves the wall clock
	Rate   clock.Rate     // the speed of the clocks during a ClockRate
	Refuse bool           // during a Crash, senders get an error at once; otherwise they hear nothing
}

// A FaultKind says what a [Fault] does. A scenario spells its faults the same way.
type FaultKind string

const (
	Pause       FaultKind = fault.Pause    // the machine does nothing, but its clocks go on
	Suspend     FaultKind = fault.Suspend  // it pauses, and its monotonic clock stops too
	Blackout    FaultKind = fault.Blackout // it pauses, and all its clocks stop too
	Crash       FaultKind = fault.Crash    // it is down
	ClockStep   FaultKind = fault.Step     // its wall clock jumps
	ClockRate   FaultKind = fault.Rate     // its clocks run at another rate
	ClockFreeze FaultKind = fault.Freeze   // its wall clock stops
	Loading     FaultKind = fault.Loading  // a server answers with the error LOADING
	ReadOnly    FaultKind = fault.ReadOnly // a server answers with the error READONLY
	OOM         FaultKind = fault.OOM      // a server answers with the error OOM
)

func (k FaultKind) has(t fault.Trait) bool { return fault.Of(string(k)).Has(t) }

// check returns an error if a server would ignore a part of the fault, or if it overlaps with one of the others.
func (f *Fault) check(others []Fault) error {
	overlaps := func(other Fault) bool {
		return other.Kind == f.Kind && int64(other.At) < f.end() && int64(f.At) < other.end()
	}
	switch {
	case f.Kind != Crash && !f.Kind.has(fault.Stalls|fault.ChangesClocks|fault.Refuses):
		return errors.New("that is no fault of a machine: use a constant of FaultKind, such as node.Pause")
	case f.At < 0 || f.For < 0:
		return errors.New("its At and For must not be negative")
	case f.Kind == ClockStep && f.For != 0:
		return errors.New("a ClockStep has no duration: leave out For, and undo the step with a second ClockStep")
	case f.Kind != ClockStep && f.By != 0:
		return errors.New("only a ClockStep has By")
	case f.Kind != ClockRate && !f.Rate.IsZero():
		return errors.New("only a ClockRate has a Rate")
	case f.Kind != Crash && f.Refuse:
		return errors.New("only a Crash has Refuse")
	case f.Kind != ClockStep && slices.ContainsFunc(others, overlaps):
		return errors.New("it overlaps with an earlier fault of the same kind")
	}
	return nil
}

// end returns the true time at which the fault ends, or Never.
func (f *Fault) end() int64 {
	if f.For == 0 {
		return Never
	}
	return int64(f.At) + int64(f.For)
}

// An edge is the beginning or the end of a fault.
type edge struct {
	at     int64
	fault  *Fault
	begins bool
}

// edgesOf returns the beginnings and ends of faults, in the order of time.
func edgesOf(faults []Fault) []edge {
	var begins, ends []edge
	for i := range faults {
		f := &faults[i]
		begins = append(begins, edge{int64(f.At), f, true})
		if f.Kind != ClockStep && f.end() != Never {
			ends = append(ends, edge{f.end(), f, false})
		}
	}
	edges := append(ends, begins...) // at the same instant, a fault ends before the next one begins
	slices.SortStableFunc(edges, func(a, b edge) int { return cmp.Compare(a.at, b.at) })
	return edges
}
