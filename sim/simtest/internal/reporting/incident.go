package reporting

import (
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/search/checkjob"
	"driftlock/sim/simtest/internal/savedfile"
	"driftlock/sim/simtest/internal/testenv"
)

// A search may find two holders in a run with five clients and a dozen faults. The user needs the two clients and the one
// pause that matter. This file takes such a failure through its steps:
//
//  1. Confirm runs it again. If it recurs, it is saved as it is.
//  2. Diagnose shrinks and explains it, replaces the saved file, and writes the report.
//
// These are two calls, so that a search can record the failure before shrinking, which the test binary may not survive.

// An Incident is a failure on its way to a report. Only Reporter and Where are required.
type Incident struct {
	Reporter Reporter
	Where    string         // such as "in scenario 7"
	File     savedfile.File // that has the failure already, if one does

	// These are for the final case of a property.
	IsOfProperty bool             // rapid names the case, and this run has named File
	Notes        string           // rows about how the case was shrunk
	Written      *WrittenScenario // nil unless the test has built or edited the scenario

	Failure checkjob.Failure // as far as it is known; Confirm sets it

	confirmed advise.Confirmation
	saver     Saver
	endStage  func() // of the progress
}

// Confirm runs a failure again, and saves it if it recurs. Call Diagnose on the result.
func (in Incident) Confirm(o *outcome.Outcome) Incident {
	r := in.Reporter
	r.T.Helper()
	in.Failure = FailureOf(o, in.Where, nil)
	if o.SharesMemory() {
		return in
	}
	r.PrintIfBinaryMayDie(o, in.Where)
	in.endStage = r.ShowDiagnosis(report.Headline(o, in.Where))
	in.saver = r.Saver()
	in.saver.isExpected = r.Suite().Expects != nil && r.Suite().Expects(in.Failure.Format)
	in.confirmed = r.Diagnoser.Confirm(o)
	if in.confirmed.Recurs {
		unshrunk := report.ForFile(in.confirmed.Outcome)
		in.File = in.saveUnshrunk(unshrunk)
		in.Failure.File, in.Failure.Scenario = in.File.Name, new(r.Label().On(unshrunk))
	}
	return in
}

// saveUnshrunk returns the file that has the failure while it is being shrunk, if any.
func (in Incident) saveUnshrunk(sc sim.Scenario) savedfile.File {
	in.Reporter.T.Helper()
	switch {
	case !in.saver.savesUnshrunk():
		return savedfile.File{}
	case in.File.Name == "":
		return in.saver.SaveAtOnce(sc, prose.If(!in.IsOfProperty, in.Where))
	case !in.IsOfProperty:
		testenv.PrintNow(in.Reporter.T,
			in.File.Name+" was saved before its shrinking had finished, and is being shrunk now")
	}
	return in.File
}

// Diagnose shrinks and explains the failure, and saves the result. Again is the command that finds the failure without a
// file.
func (in Incident) Diagnose(again string, shrink advise.Shrinker) checkjob.Failure {
	r, failure := in.Reporter, in.Failure
	r.T.Helper()
	if in.confirmed.Outcome == nil { // the code shares memory, so no rerun would show anything
		return failure
	}
	defer in.endStage()
	d := in.confirmed.Diagnose(shrink)
	if d.Is(outcome.NoVerdict) || d.Kind == outcome.Interrupted || d.SharesMemory() || d.Unrepeatable != "" {
		failure.Report, failure.Brief = report.Of(d.Outcome, in.Where, nil)+d.Unrepeatable, report.Brief(d.Outcome, nil)
		if in.File.Name != "" {
			failure.Report += "\nIt did recur once, and is saved in " + in.File.Name + "."
		}
		return failure
	}
	file, footer := in.saver.Save(in.File, d.Outcome, d.Why, again)
	if d.IsCut {
		footer = "A rerun was interrupted, so the failure is neither confirmed nor shrunk. The next run of the test does that.\n" + footer
	}
	text := report.Of(d.Outcome, in.Where, d.Why) + in.Written.note(&d.Scenario) + in.Notes + footer
	failure.Report = r.Answerer().Answer(d.Outcome, d.Why, file.Name, text)
	failure.File, failure.Scenario = file.Name, new(r.Label().On(d.Scenario))
	failure.Brief = report.Brief(d.Outcome, d.Why)
	failure.HasCause = d.Why != nil && len(d.Why.Causes) > 0
	return failure
}

// FailureOf returns the failure of a run, with its report. Why may be nil.
func FailureOf(o *outcome.Outcome, where string, why *findcause.Explanation, notes ...prose.Row) checkjob.Failure {
	return checkjob.Failure{
		Signature: o.Signature(), Report: report.Of(o, where, why, notes...), Brief: report.Brief(o, why),
		HasCause: why != nil && len(why.Causes) > 0, Lacking: o.Lacking, Format: o.Format,
	}
}
