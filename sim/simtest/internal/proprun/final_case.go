package proprun

import (
	"cmp"
	"reflect"
	"slices"

	"driftlock/sim"
	"driftlock/sim/internal/base/drawn"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/check/diagnosis"
	"driftlock/sim/internal/check/judge"
	"driftlock/sim/internal/check/report"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/space"
	"driftlock/sim/internal/text/exchange"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest/internal/rapidx"
	"driftlock/sim/simtest/internal/reporting"
	"driftlock/sim/simtest/internal/testcase"
)

// When rapid has shrunk a failure, it calls the property once more, and shows the log of that call. Only this final case
// gets a report:
//
//	[rapid] draw parcels: 137
//	c1 failed in the shrunk case …
//	Cause:   c1 was paused for 10s before its write
//	Replay:  go tool replay run testdata/driftlock/TestShip.json
//
// The case may fail in three ways. Its run fails (reportOf); its run passes, and a later check of the property fails
// (saveIfOwnCheckFails); or it doesn't fail any more, because the code isn't deterministic (reportIfVanished).

// A finalCase is a call of Run in that case. An input of a fuzz test and a fixed scenario are final too, since nothing
// follows them.
type finalCase struct{ *runCall }

func (c finalCase) shrinker() caseShrinker {
	return caseShrinker{wasStuck: c.wasStuck, clocks: c.clocks, unshrunk: c.unshrunk}
}

// inSomeCase is the place of a failure that was not shrunk to its end.
const inSomeCase = "in a case of rapid"

// answer runs the case, and puts its report into the answer.
func (c finalCase) answer() answer {
	c.t.Helper()
	c.rt.Cleanup(c.reportIfVanished)
	if c.found != nil && c.found.wouldBeStuck(c.nth) {
		c.prepare()
		return answer{failure: c.reportOf(c.found.best)}
	}
	ruling := c.run()
	switch {
	case !ruling.Final.Failed():
		c.saveIfOwnCheckFails(ruling.Original)
		return c.pass(ruling)
	case c.found != nil && !c.found.isLike(ruling.Final):
		return answer{failure: "this run has failed in another way: " + ruling.Final.Label()}
	case c.isFuzzed: // rapid prints the failure of an input twice
		c.rt.Log(c.reportOf(ruling.Final))
		return answer{failure: ruling.Final.Label()}
	}
	return answer{failure: c.reportOf(ruling.Final)}
}

// reportOf returns the report of a run that has failed in the final case.
func (c finalCase) reportOf(o *outcome.Outcome) string {
	c.t.Helper()
	c.reported = true
	if rapidx.IsFuzzWorker() { // the fuzzer shrinks its input by running it many times, for at most 10 s each
		return report.Of(o, "in an input of the fuzzer", nil) + "Run the input again for the cause and a saved scenario."
	}
	defer c.showProgress()()
	r := c.reporter
	hasRunBefore := c.found != nil && reflect.DeepEqual(c.found.best.Scenario, o.Scenario)
	if r.HasCode && c.owner == nil && c.rt.Failed() && hasRunBefore {
		// The code calls rt.Fatalf, so each experiment would add a line to the log. The same case has run silently.
		silent := c.found.call
		c.guardContext(silent.rt)
		r = reporting.NewWith(c.invoked, silent.work, c.options, nil)
		r.Settings, r.Changes = c.settings, c.changes
		defer r.Judge.Close()
	}
	if r.HasCode || c.owner != nil {
		r.Draws, r.RapidCase = c.finalDraws()
	}
	if c.file != "" && c.invoked.Request.Task == exchange.Shrink {
		r.Draws, r.RapidCase = rapidx.ParseDraws(c.scenario.RapidDraws), c.scenario.RapidCase
		return c.shrinker().diagnose(reporting.Incident{Reporter: r}, counterexample{Outcome: o},
			r.Commands().Replay(o, c.file))
	}
	if c.file != "" {
		return testcase.Replayer{Reporter: r}.FailedText(o, c.file)
	}
	r.SeedRow = c.commands().seedRow()
	in := reporting.Incident{Reporter: r, Notes: c.propertyHint(), Written: c.writtenScenarioOf(o.Scenario)}
	return c.shrinker().diagnose(in, counterexample{Outcome: o, origin: c.origin, keepsSpace: c.owner != nil},
		c.commands().again())
}

// finalDraws returns what the saved failure of the final case needs to repeat its draws. Only Property knows their values.
func (c finalCase) finalDraws() (rapidx.Draws, *drawn.Case) {
	if c.owner != nil && c.invoked.File == "" && c.owner.record != nil {
		return c.owner.record.forFile()
	}
	return c.cases.DrawsOf(c.rt), nil
}

// propertyHint returns a row for the report of a failure under rapid.Check, and otherwise "".
func (c finalCase) propertyHint() string {
	return prose.If(c.entry == underRapid && !c.isFuzzed,
		"Note:    with simtest.Property, a saved failure is a regression test\n")
}

// reportIfVanished reports the failure that the property keeps, if the final case has ended without showing it.
func (c finalCase) reportIfVanished() {
	if c.found == nil || c.reported {
		return
	}
	c.reported = true
	c.rt.Log(report.Of(c.found.best, inSomeCase, nil) + diagnosis.NotRepeatable(c.found.best, 0))
}

// saveIfOwnCheckFails saves and draws a run that has passed, if the property then fails by a check of its own.
func (c finalCase) saveIfOwnCheckFails(passed *outcome.Outcome) {
	c.t.Helper()
	if c.found != nil || rapidx.IsFuzzWorker() {
		return
	}
	hint := cmp.Or(c.replayer().RerunsHint(), c.propertyHint())
	c.rt.Cleanup(func() {
		c.t.Helper()
		isPassedInput := c.isFuzzed && !c.rt.Failed()
		if c.reported || isPassedInput {
			return
		}
		c.reported = true
		if o := c.repeatOwnCheck(); o != nil {
			c.rt.Log(c.reportOf(o))
			return
		}
		r := c.reporter
		if c.file != "" {
			c.rt.Log(r.Answerer().Answer(passed, nil, c.file,
				r.Views().Trace(passed)+hint+r.Footer().OfFile(passed, c.file, nil)))
			return
		}
		r.Draws, r.RapidCase = c.finalDraws()
		r.SeedRow = c.commands().seedRow()
		_, footer := r.Saver().Save(c.unshrunk, passed, nil, c.commands().again())
		c.rt.Log("the property failed by a check of its own, which would be explained if it called p.Fatalf\n\n" + hint +
			footer)
	})
}

// repeatOwnCheck returns a rerun in which the property's own check fails again, so that the failure can be shrunk and
// explained. It returns nil unless the property sees the scenario of each rerun, because the check may compare with that.
func (c finalCase) repeatOwnCheck() *outcome.Outcome {
	c.t.Helper()
	if c.file != "" || c.unchangedSpace() == nil {
		return nil
	}
	if o := c.judge().Try(c.scenario, judge.How{}); testcase.IsOwnCheck(o) {
		return o
	}
	return nil
}

// writtenScenarioOf returns nil for a scenario that the test has not touched.
func (c finalCase) writtenScenarioOf(failed sim.Scenario) *reporting.WrittenScenario {
	var drawn sim.Scenario
	if c.origin != nil {
		drawn = c.origin.drawn
	}
	isWritten := space.IsByHand(&c.scenario) || c.origin != nil && !reflect.DeepEqual(drawn, c.origin.given)
	if !isWritten {
		return nil
	}
	isDrawn := func(f scenario.Fault) bool { return slices.Contains(drawn.Faults, f) }
	return &reporting.WrittenScenario{Scenario: failed, Faults: slices.DeleteFunc(slices.Clone(c.scenario.Faults), isDrawn)}
}
