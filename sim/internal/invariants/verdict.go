package invariants

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// A Verdict is what Check found in a history.
type Verdict struct {
	Hash         history.Hash
	Leases       []Lease         // those that locks have reported, in the order of their grants; then the inferred ones
	Violations   []Violation     // in the order in which they happened
	KeyLifetimes []KeyLifetime   // which node had whose key, and when
	Promises     []Promise       // which voter backed whom, and when
	TTLs         []time.Duration // that were used, each once, in whole milliseconds
	Unmet        []Assumption    // after a violation: the assumptions that the scenario does not keep
	Warnings     []string        // what the run does not show, and which writes were refused
	Unjudged     []string        // resources that were written, but only by clients of which no lock is known

	sections     []Lease // in the order in which they began
	lateWork     []LateWork
	lacksRedlock bool
	unchecked    event.Unchecked
	ownClocks    event.OwnClocks
}

// A Violation says when and how an invariant did not hold.
type Violation struct {
	Invariant scenario.Invariant
	At        int64 // true time in nanoseconds
	Key       string
	Lease     *Lease        // nil: the client had none
	Other     *Lease        // of another client, if two are involved
	Margin    time.Duration // of what was violated, negative
	Excused   bool          // the lock need not withstand this, whatever Unmet says
	Text      string        // what happened, in a sentence
	Call      *history.Call // of the code, with which it happened; nil if none is known

	isReaping bool // see IsReaping
}

// End returns when the violation ended.
func (x *Violation) End() int64 {
	if x.Invariant == scenario.TrustedTooLong && x.Lease != nil && x.Lease.promised { // see exclusion.backedAgain
		return x.At - int64(x.Margin)
	}
	end := int64(scenario.Never)
	for _, l := range []*Lease{x.Lease, x.Other} {
		if l != nil {
			end = min(end, l.TrustEnds)
		}
	}
	if end == scenario.Never {
		return x.At
	}
	return max(x.At, end)
}

// OK reports whether all invariants held.
func (v Verdict) OK() bool { return len(v.Violations) == 0 }

// Bugs returns the violations that are the lock's fault, or the simulator's.
func (v Verdict) Bugs() []Violation {
	return slices.DeleteFunc(slices.Clone(v.Violations), v.IsExcused)
}

// Worst returns the violation that a report is about. Violations that no assumption excuses
// come first, and of these, two-holders does. There must be a violation.
func (v Verdict) Worst() Violation {
	list := v.Bugs()
	if len(list) == 0 {
		list = v.Violations
	}
	i := slices.IndexFunc(list, func(x Violation) bool { return x.Invariant == scenario.TwoHolders })
	return list[max(i, 0)]
}

// IsExcused reports whether a violation is not the lock's fault.
func (v Verdict) IsExcused(x Violation) bool { return x.Excused || Explained(x.Invariant, v.Unmet) }

// Offender returns the client whose lease outlasted its keys, or "" for a violation of another kind.
func Offender(x Violation) string {
	outlasted := x.Invariant == scenario.TwoHolders || x.Invariant == scenario.TrustedTooLong
	if first := cmp.Or(x.Other, x.Lease); outlasted && first != nil {
		return first.Client
	}
	return ""
}

// IsBeyondLock reports whether a violation is one of a lock, and not of the work under it, in a scenario that no lock
// tolerates.
func (v Verdict) IsBeyondLock(x Violation) bool {
	ofWork := []scenario.Invariant{scenario.StaleWrite, scenario.LostUpdate, scenario.RanTwice}
	isOfSections := x.Invariant == scenario.TwoHolders && x.Lease.Inferred()
	return !isOfSections && !slices.Contains(ofWork, x.Invariant) && Explained(x.Invariant, v.Unmet)
}

// Margin returns the smallest Lease.Margin, which is what scenario.Expect stores; ok is false if there is no lease.
// To show a user how close a run was, use DriftMargin.
func (v Verdict) Margin() (m time.Duration, ok bool) {
	for i, l := range v.Leases {
		if i == 0 || l.Margin() < m {
			m = l.Margin()
		}
	}
	return m, len(v.Leases) > 0
}

// Gap returns the time from when a second client got the lock until the first no longer trusted
// it, as a negative number; ok is false if no two held it.
func (v Verdict) Gap() (gap time.Duration, ok bool) {
	for _, x := range v.Violations {
		if x.Invariant == scenario.TwoHolders {
			gap, ok = min(gap, x.Margin), true
		}
	}
	return gap, ok
}

// Broken returns the invariants that were violated, each once.
func (v Verdict) Broken() (broken []scenario.Invariant) {
	for _, x := range v.Violations {
		broken = append(broken, x.Invariant)
	}
	slices.Sort(broken)
	return slices.Compact(broken)
}

// Err returns the first violation as an error, or nil if there is none.
func (v Verdict) Err() error {
	if v.OK() {
		return nil
	}
	first := v.Violations[0]
	return fmt.Errorf("%v at %v: %s", first.Invariant, clock.Duration(first.At), first.Text)
}

// UsesRedlock reports whether the clients have used the lock of package redlock, or its flawed copy.
func (v Verdict) UsesRedlock() bool { return !v.lacksRedlock }

// Unchecked returns what the verdict could not show.
func (v Verdict) Unchecked() event.Unchecked { return v.unchecked }

// OwnClocks returns what it knows about locks that have another clock than their machine.
func (v Verdict) OwnClocks() event.OwnClocks { return v.ownClocks }
