package judge

import (
	"slices"

	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/verdict"
)

// NoteChecksWork tells the judge that runs of another judge have got to a mark or to p.Assert.
func (l *lessons) NoteChecksWork() { l.checksWork = true }

// spareReapers lets a test that checks its work delete another's key that has no TTL: see verdict.IsReaping. The history of a
// run has no assertions, and a fault may keep one run from all marks, so the verdict cannot decide that by itself.
func (l *lessons) spareReapers(o *outcome.Outcome) {
	l.checksWork = l.checksWork || len(o.Notes.Asserted) > 0 || verdict.HasMarks(o.History)
	if l.checksWork {
		o.Verdict.Violations = slices.DeleteFunc(o.Verdict.Violations, verdict.IsReaping)
	}
}
