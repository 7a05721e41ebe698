package outcome

import (
	"fmt"
	"slices"

	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/outcome/timeline"
)

// This file says what "the same failure" is: RecursIn. Shrinking asks for more with ShrinksTo, and explaining with
// RecursAt. Signature groups the failures of a search into reports.

// RecursIn reports whether another run has the same failure.
func (o *Outcome) RecursIn(other *Outcome) bool {
	switch {
	case !other.Failed():
		return false
	case o.Violation != nil:
		return slices.Contains(other.Blamed.Broken(), o.Violation.Invariant)
	case o.Panic != nil:
		// A helper may fail for many checks at one line. A format that is no constant mostly differs only in its numbers.
		isSameCheck := timeline.Shape(other.Format) == timeline.Shape(o.Format)
		return other.Panic != nil && origin(other.Panic) == origin(o.Panic) && isSameCheck
	case o.Kind == Found:
		return other.Signature() == o.Signature()
	}
	return o.Is(Recognizable) && other.Kind == o.Kind && other.History != nil
}

// ShrinksTo reports whether a report may show another run in place of this one. It must have the same failure, be no
// harder on a lock, and not turn a bug into a violation that is excused.
func (o *Outcome) ShrinksTo(small *Outcome) bool {
	if !o.RecursIn(small) {
		return false
	}
	if o.Violation == nil {
		return true
	}
	isNew := func(a invariants.Assumption) bool { return !slices.Contains(o.Blamed.Unmet, a) }
	if small.Violation == nil || slices.ContainsFunc(small.Blamed.Unmet, isNew) {
		return false
	}
	isSame := func(x invariants.Violation) bool { return x.Invariant == o.Violation.Invariant }
	return !slices.ContainsFunc(o.Blamed.Bugs(), isSame) || slices.ContainsFunc(small.Blamed.Bugs(), isSame)
}

// RecursAt returns when the failure comes in a run in which it recurs. A violation must be on the same key, and by the
// same client. But if nothing in that run excuses it, the code is wrong, and any client counts.
func (o *Outcome) RecursAt(other *Outcome) (at int64, found bool) {
	x := o.Violation
	if x == nil {
		return other.At(), true
	}
	anyClient := !invariants.Explained(x.Invariant, other.Blamed.Unmet)
	for _, y := range other.Blamed.Violations {
		isSameClient := invariants.Offender(y) == invariants.Offender(*x)
		if y.Invariant == x.Invariant && y.Key == x.Key && (anyClient || isSameClient) {
			return y.At, true
		}
	}
	return 0, false
}

// Signature returns what the failures have in common that are reported as one. A hang stands for the checks that fail with it.
func (o *Outcome) Signature() string {
	switch hang := o.UnknownHang(); {
	case hang != nil:
		return "a hang in " + hang.Function()
	case o.Violation != nil:
		return fmt.Sprintf("%v of %q", o.Violation.Invariant, target.NamePattern(o.Violation.Key))
	case o.Panic != nil:
		return origin(o.Panic)
	case o.Kind == Found:
		return o.Finding.Signature()
	}
	return fmt.Sprint("failure ", o.Kind, " ", o.Line())
}
