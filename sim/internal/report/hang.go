package report

import (
	"slices"

	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
)

// violationBeside returns a violation that a run has besides the check, panic or hang by which it has failed, or nil.
// The report is about that failure, which is what has been shrunk and explained.
func violationBeside(o *outcome.Outcome) *invariants.Violation {
	if o.Panic != nil && !o.Verdict.OK() {
		return new(o.Verdict.Worst())
	}
	isHang := o.Kind == outcome.NeverEnds || o.Kind == outcome.Spins
	i := slices.IndexFunc(o.Blamed.Violations, func(v invariants.Violation) bool { return !outcome.FollowsFromHang(v) })
	if !isHang || i < 0 {
		return nil
	}
	return &o.Blamed.Violations[i]
}
