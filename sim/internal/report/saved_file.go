package report

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// This file writes and reads what a scenario file says about its failure.

// about returns how a run failed, for the file of its scenario.
func about(o *outcome.Outcome) string {
	return strings.Join(strings.FieldsFunc(Title(o, "in this scenario"), unicode.IsControl), " ") + "."
}

// Described returns the scenario of a failure, with how and why it has failed. Why may be nil.
func Described(o *outcome.Outcome, why *findcause.Explanation) scenario.Scenario {
	sc := o.Scenario
	sc.About, sc.FailedCheck, sc.Cause = about(o), o.FailedCheck(), nil
	if why == nil {
		return sc
	}
	sc.Cause = &scenario.Cause{Faults: slices.Clone(why.Causes), LateStart: why.LateStart, Unfinished: why.Unfinished}
	for _, a := range o.Located().Aimed { // a file has no line numbers, because they change
		if i := slices.Index(sc.Cause.Faults, a.Says()); i >= 0 {
			a.Site = ""
			sc.Cause.Faults[i] = a.Says()
		}
	}
	return sc
}

// ForFile returns the scenario of a failure that has not been shrunk, with what it expects.
func ForFile(o *outcome.Outcome) scenario.Scenario {
	sc := Described(o.With(o.Replayable()), nil)
	if o.Violation != nil {
		sc.Expect = &scenario.Expect{Breaks: o.Verdict.Broken()}
	}
	return sc
}

// forPage returns the scenario that the page of a run offers to save. Why may be nil.
func forPage(o *outcome.Outcome, why *findcause.Explanation) scenario.Scenario {
	if !o.Failed() {
		return o.Replayable()
	}
	return Described(o.With(ForFile(o)), why)
}

// SavedCause returns the cause that the run's scenario was saved with, with the lines that are hit now, or nil.
func SavedCause(o *outcome.Outcome) *findcause.Explanation {
	if o.History == nil {
		return nil
	}
	saved := cmp.Or(o.Scenario.Cause, causeOfOlderFile(o))
	if saved == nil {
		return nil
	}
	why := &findcause.Explanation{Causes: slices.Clone(saved.Faults), Notes: []string{savedCauseNote}, LateStart: saved.LateStart}
	for _, a := range o.Located().Aimed {
		now := a.Says()
		a.Site = ""
		if i := slices.Index(why.Causes, a.Says()); i >= 0 {
			why.Causes[i] = now
		}
	}
	return why
}

// causeOfOlderFile returns the cause that earlier releases have appended to the text "about", or nil.
func causeOfOlderFile(o *outcome.Outcome) *scenario.Cause {
	const head = " Cause: "
	text := o.Scenario.About
	i := strings.LastIndex(text, head)
	if i < 0 || text == about(o) { // the message of a failure may have that word too
		return nil
	}
	_, start, _ := strings.Cut(text[:i], " It needs a late start: ")
	saved := &scenario.Cause{LateStart: strings.TrimSuffix(start, ".")}
	if faults := text[i+len(head):]; faults != new(findcause.Explanation).Cause() {
		saved.Faults = strings.Split(strings.TrimSuffix(faults, "."), ", and ")
	}
	return saved
}

const savedCauseNote = "this cause was saved with the file. It may be out of date if the code has changed since."

// NeedsShrinking reports whether a saved failure has failed again, and its test had not finished with it: either its time ran out,
// or the test was interrupted after it had saved what ForFile returns.
func NeedsShrinking(o *outcome.Outcome) bool {
	sc := &o.Scenario
	switch {
	case sc.About != about(o): // this is another failure, and shrinking it would lose the saved one
		return false
	case sc.Cause != nil:
		return sc.Cause.Unfinished && o.Shrinkable()
	}
	isSavedByTest := sc.SavedBy > 0 || sc.RapidCase != nil
	return isSavedByTest && o.MayRerun()
}

// StaleNote is StaleInputs as a row, for the report of a file that still fails.
func StaleNote(o *outcome.Outcome) prose.Row { return prose.RowOf("Note:", o.StaleInputs()) }
