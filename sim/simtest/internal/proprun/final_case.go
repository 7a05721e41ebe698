package proprun

import (
	"cmp"
	"reflect"

	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/replayproto"
	"driftlock/sim/internal/report"
	"driftlock/sim/simtest/internal/rapidx"
	"driftlock/sim/simtest/internal/reporting"
	"driftlock/sim/simtest/internal/testcase"
)

// Rapid shrinks a failure by calling the property with simpler and simpler values. Then it calls the property once more,
// with the simplest values that fail, and shows the log of that call. Only this final case gets a report:
//
//	[rapid] draw parcels: 137
//	c1 failed in the shrunk case …
//	Cause:   c1 was paused for 10s before its write
//	Replay:  go tool replay run testdata/driftlock/TestShip.json
//
// The final case can end in three ways:
//
//   - The run fails (reportOf).
//   - The run passes, and then a check of the property's own fails, after Run has returned (watchOwnChecks).
//   - Nothing fails any more, because the code isn't deterministic (reportIfVanished).

// A reportMode is what the user wants to have done with the failure of a property.
type reportMode uint8

const (
	diagnoseCase reportMode = iota // go test: shrink the failure, explain it, and save it as a new file
	showFile                       // replay run TestShip.json: print the file's report and trace
	shrinkFile                     // replay has asked the test to shrink and explain its file
)

// A finalCase is a call of Run in the final case. An input of a fuzz test and a fixed scenario are final too, since no case
// follows them.
type finalCase struct {
	call       *runCall // has the arguments of Run, and makes the runs
	mode       reportMode
	inProperty bool // simtest.Property calls the property, and not plain rapid
	isFuzzed   bool // the case is an input of a fuzz test

	// shrinking is shared by all calls of Run in the test. Its field kept has the smallest failure of Run so far, and is
	// nil if nothing was shrunk, or if only a check of the property's own has failed.
	shrinking *shrinkState
}

func newFinalCase(call *runCall) finalCase {
	p := call.property
	f := finalCase{call: call, inProperty: call.entry == underProperty, isFuzzed: p.isFuzzed, shrinking: &p.shrinking}
	if call.file != "" && call.invoked.Request.Task == replayproto.Shrink {
		f.mode = shrinkFile
	} else if call.file != "" {
		f.mode = showFile
	}
	return f
}

// inSomeCase is the place of a failure that was not shrunk to its end.
const inSomeCase = "in a case of rapid"

// answer runs the scenario, and returns either its verdict or the message with which the case fails.
func (f finalCase) answer() answer {
	call, kept := f.call, f.shrinking.kept
	call.t.Helper()
	call.rt.Cleanup(f.reportIfVanished)
	if kept != nil && kept.wouldBeStuck(call.nth) { // another run would hang for ten seconds again
		call.prepare()
		return answer{failure: f.reportOf(kept.best)}
	}
	result := call.run()
	o := result.Final
	switch {
	case !o.Failed():
		f.watchOwnChecks(result.Original)
		return call.pass(result)
	case kept != nil && !kept.isLike(o):
		return answer{failure: "this run has failed in another way: " + o.Label()}
	case f.isFuzzed: // rapid prints the message of an input twice, so the long report goes to the log
		call.rt.Log(f.reportOf(o))
		return answer{failure: o.Label()}
	}
	return answer{failure: f.reportOf(o)}
}

// reportOf returns the report of a run that has failed. Finding its cause takes many further runs, the experiments.
func (f finalCase) reportOf(o *outcome.Outcome) string {
	call := f.call
	call.t.Helper()
	f.shrinking.isReported = true
	if rapidx.IsFuzzWorker() { // the fuzzer shrinks its input by running it many times, for at most 10 s each
		return report.Of(o, "in an input of the fuzzer", nil) + "Run the input again for the cause and a saved scenario."
	}
	defer call.property.showProgress()()
	r := call.reporter
	if f.needsSilentWorkload(o) {
		silent := f.shrinking.kept.call
		call.contexts.addCase(silent.rt)
		r = reporting.NewWith(call.invoked, silent.work, call.options, nil)
		r.Settings, r.Changes = call.settings, call.changes
		defer r.Judge.Close()
	}
	if r.HasCode || f.inProperty { // otherwise the scenario alone repeats the failure
		r.Draws, r.RapidCase = f.draws()
	}
	switch f.mode {
	case showFile:
		return testcase.Replayer{Reporter: r}.FailedText(o, call.file)
	case shrinkFile: // the result keeps the draws of the file
		r.Draws, r.RapidCase = rapidx.ParseDraws(call.scenario.RapidDraws), call.scenario.RapidCase
		return f.shrinker().diagnose(reporting.Incident{Reporter: r}, counterexample{Outcome: o},
			r.Commands().Replay(o, call.file))
	}
	r.SeedRow = call.commands().seedRow()
	written := writtenScenario(call.scenario, call.origin, o.Scenario)
	in := reporting.Incident{Reporter: r, Notes: f.propertyHint(), Written: written}
	return f.shrinker().diagnose(in, counterexample{Outcome: o, origin: call.origin, keepsSpace: f.inProperty},
		call.commands().again())
}

// needsSilentWorkload reports whether the experiments should use the workload of the kept failure. Under rapid.Check,
// a workload that calls rt.Fatalf would add a line to the final case's log in each experiment. The kept failure has the
// same workload with an earlier rt, whose log rapid discards.
func (f finalCase) needsSilentWorkload(o *outcome.Outcome) bool {
	isSameScenario := f.shrinking.kept != nil && reflect.DeepEqual(f.shrinking.kept.best.Scenario, o.Scenario)
	return f.call.reporter.HasCode && !f.inProperty && f.call.rt.Failed() && isSameScenario
}

// reportIfVanished reports the kept failure, if the final case has ended without showing it.
func (f finalCase) reportIfVanished() {
	if kept := f.shrinking.kept; kept != nil && !f.shrinking.isReported {
		f.shrinking.isReported = true
		f.call.rt.Log(report.Of(kept.best, inSomeCase, nil) + advise.NotRepeatable(kept.best, 0))
	}
}

// watchOwnChecks is called after a run that has passed. If no run has failed while rapid was shrinking, then a check of
// the property's own is about to fail. A cleanup reports that when the case has ended.
func (f finalCase) watchOwnChecks(passed *outcome.Outcome) {
	call := f.call
	call.t.Helper()
	if f.shrinking.kept != nil || rapidx.IsFuzzWorker() {
		return
	}
	hint := cmp.Or(call.replayer().RerunsHint(), f.propertyHint())
	call.rt.Cleanup(func() {
		call.t.Helper()
		isPassedInput := f.isFuzzed && !call.rt.Failed() // unlike a shrunk case, an input need not fail
		if !f.shrinking.isReported && !isPassedInput {
			call.rt.Log(f.reportOwnCheck(passed, hint))
		}
	})
}

// reportOwnCheck returns the report of a check of the property's own, which has failed after a run that has passed.
//
// If a rerun fails that check too, the failure can be shrunk and explained. But the check may compare with the scenario,
// so this needs a property that draws its scenario from a space, and thus gets to see that of each rerun.
func (f finalCase) reportOwnCheck(passed *outcome.Outcome, hint string) string {
	call := f.call
	call.t.Helper()
	f.shrinking.isReported = true
	if f.mode == diagnoseCase && call.unchangedSpace() != nil {
		if rerun := call.judge().Try(call.scenario, judge.How{}); rerun.FailsOwnCheck() {
			return f.reportOf(rerun)
		}
	}
	r := call.reporter
	if f.mode != diagnoseCase {
		text := r.Views().Trace(passed) + hint + r.Footer().OfFile(passed, call.file, nil)
		return r.Answerer().Answer(passed, nil, call.file, text)
	}
	r.Draws, r.RapidCase = f.draws()
	r.SeedRow = call.commands().seedRow()
	_, footer := r.Saver().Save(f.shrinking.unshrunk, passed, nil, call.commands().again())
	return "the property failed by a check of its own, which would be explained if it called p.Fatalf\n\n" + hint + footer
}

// draws returns the random numbers with which a saved failure repeats the case, and the values that were drawn from them.
// Only Property records the values. Otherwise the numbers come from the file in which rapid has saved the failure.
func (f finalCase) draws() (rapidx.Draws, *savedinput.Case) {
	if f.inProperty && f.call.invoked.File == "" && f.call.owner.record != nil {
		return f.call.owner.record.forFile()
	}
	return f.call.property.cases.DrawsOf(f.call.rt), nil
}

func (f finalCase) shrinker() caseShrinker {
	return caseShrinker{wasStuck: f.shrinking.wasStuck, clocks: f.shrinking.clocks, unshrunk: f.shrinking.unshrunk}
}

// propertyHint returns a row for the report of a failure under rapid.Check, and otherwise "".
func (f finalCase) propertyHint() string {
	return prose.If(f.call.entry == underRapid && !f.isFuzzed,
		"Note:    with simtest.Property, a saved failure is a regression test\n")
}
