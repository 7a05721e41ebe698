// Package holders has what the callers of a lock have seen of their leases, as package simlock records it. It is only
// for display: no verdict reads it, no hash covers it, and only the runs that are reported have it.
package holders

import (
	"fmt"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/scenario"
)

// A Lease is one grant to one caller.
type Lease struct {
	Caller string // a client, or one of its goroutines
	Number int    // from 1, in the order of the grants; Log.Add sets it
}

// A Kind is what a caller has seen or done.
type Kind uint8

const (
	Granted        Kind = iota
	Lost                // it no longer trusts the lease
	Regained            // it trusts the lease again, as after a late renewal
	Released            // it has begun the release
	ReleasedSlowly      // a release has returned, after many round trips
	ReleaseFailed       // a release has returned an error
	Fenced              // it has read a fencing token that is new for the lease
)

// A Token is a fencing token that a caller has read.
type Token struct {
	Value uint64

	// The token was made after the true time Since. It takes the lock about so many Requests to make one.
	Since    int64
	Requests int

	IsBlamed bool // the failure of the run is about this token
}

// A Change is one entry of a Log.
type Change struct {
	*Lease
	Kind   Kind
	Reason string // of Lost and ReleaseFailed
	Token  *Token // of Fenced

	Client int
	After  int   // the step that it follows
	At     int64 // true time
}

// String returns a sentence for the trace.
func (c Change) String() string {
	switch c.Kind {
	case Granted:
		return fmt.Sprintf("%s is granted the lock (lease %d)", c.Caller, c.Number)
	case Lost:
		return fmt.Sprintf("%s stops trusting lease %d: %s", c.Caller, c.Number, c.Reason)
	case Regained:
		return fmt.Sprintf("%s trusts lease %d again", c.Caller, c.Number)
	case Released:
		return fmt.Sprintf("%s releases lease %d", c.Caller, c.Number)
	case Fenced:
		return fmt.Sprintf("%s has the fencing token %d (lease %d)", c.Caller, c.Token.Value, c.Number)
	case ReleasedSlowly:
		return fmt.Sprintf("only now the release of lease %d returns to %s", c.Number, c.Caller)
	}
	return fmt.Sprintf("%s gets an error from the release of lease %d: %s", c.Caller, c.Number, c.Reason)
}

// A Log has the changes of one run, in their order.
type Log struct {
	Changes []Change
	leases  int
}

// Add appends a change.
func (l *Log) Add(c Change) {
	if c.Kind == Granted {
		l.leases++
		c.Number = l.leases
	}
	l.Changes = append(l.Changes, c)
}

// Until returns the log as it was just after a step, at a true time.
func (l *Log) Until(step int, at int64) *Log {
	isLater := func(c Change) bool { return c.After > step || c.At > at }
	return &Log{Changes: slices.DeleteFunc(slices.Clone(l.Changes), isLater)}
}

// A Hold lasts from a Change until the caller sees a loss, releases the lease or crashes.
type Hold struct {
	Change
	Ends int64 // true time, or scenario.Never
}

// Holds returns who has held the lock in a run of a scenario.
func (l *Log) Holds(sc *scenario.Scenario) (holds []Hold) {
	latest := map[*Lease]int{}
	for _, c := range l.Changes {
		if c.Kind == Fenced {
			continue
		}
		if c.Kind == Granted || c.Kind == Regained {
			latest[c.Lease] = len(holds)
			holds = append(holds, Hold{Change: c, Ends: crashAfter(c, sc)})
			continue
		}
		hold := &holds[latest[c.Lease]]
		hold.Ends = min(hold.Ends, c.At)
	}
	return holds
}

func crashAfter(c Change, sc *scenario.Scenario) int64 {
	at := int64(scenario.Never)
	for _, f := range sc.Faults {
		isOwnCrash := f.Kind == fault.Crash && f.On == sc.Clients[c.Client].Name
		if isOwnCrash && int64(f.At) >= c.At {
			at = min(at, int64(f.At))
		}
	}
	return at
}
