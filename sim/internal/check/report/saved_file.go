package report

import (
	"slices"
	"strings"
	"unicode"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/check/outcome"
	"driftlock/sim/internal/explain"
	"driftlock/sim/scenario"
)

// This file writes and reads what a scenario file says about its failure.

// About returns how and why a run failed, for the file of the scenario.
func About(o *outcome.Outcome, why *explain.Explanation) string {
	what := strings.Join(strings.FieldsFunc(Title(o, "in this scenario"), unicode.IsControl), " ") + "."
	if why == nil {
		return what
	}
	saved := explain.Explanation{Causes: slices.Clone(why.Causes)}
	for _, a := range o.Located().Aimed { // a file has no line numbers, because they change
		if i := slices.Index(saved.Causes, a.Says()); i >= 0 {
			a.Site = ""
			saved.Causes[i] = a.Says()
		}
	}
	return what + prose.If(o.LateStart != "", startHead+o.LateStart+".") + " Cause: " + saved.Cause()
}

const startHead = " It needs a late start: "

// ForFile returns the scenario of a failure that has not been shrunk, with what it expects.
func ForFile(o *outcome.Outcome) scenario.Scenario {
	sc := o.Scenario
	sc.About, sc.FailedCheck, sc.Inputs = About(o, nil), o.FailedCheck(), o.PinnedInputs()
	if o.Violation != nil {
		sc.Expect = &scenario.Expect{Breaks: o.Verdict.Broken()}
	}
	return sc
}

// SavedCause returns the cause that About has written into the run's scenario, with the lines that are struck now, or nil.
// It also gives the outcome its LateStart.
func SavedCause(o *outcome.Outcome) *explain.Explanation {
	const head = " Cause: "
	i := strings.LastIndex(o.Scenario.About, head)
	if i < 0 || o.History == nil {
		return nil
	}
	_, start, _ := strings.Cut(o.Scenario.About[:i], startHead)
	o.LateStart = strings.TrimSuffix(start, ".")
	cause := o.Scenario.About[i+len(head):]
	why := &explain.Explanation{Notes: []string{savedCauseNote}}
	if cause == why.Cause() {
		return why
	}
	for _, a := range o.Located().Aimed {
		now := a.Says()
		a.Site = ""
		cause = strings.Replace(cause, a.Says(), now, 1)
	}
	why.Causes = []string{strings.TrimSuffix(cause, ".")}
	return why
}

const savedCauseNote = "this cause was saved with the file. It may be out of date if the file or the code has changed since."

// IsSavedUnshrunk reports whether Check has saved the scenario of a failure as ForFile returns it, and was then interrupted.
func IsSavedUnshrunk(o *outcome.Outcome) bool {
	isTheSame := o.Scenario.SavedBy > 0 && o.Scenario.About == About(o, nil) // or shrinking would lose the saved one
	return isTheSame && o.Shrinkable() && o.Failure != outcome.Exited
}

// StaleNote is StaleInputs as a row, for the report of a file that still fails.
func StaleNote(o *outcome.Outcome) prose.Row { return prose.RowOf("Note:", o.StaleInputs()) }
