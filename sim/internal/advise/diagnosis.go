package advise

import (
	"cmp"
	"fmt"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/search"
	"driftlock/sim/scenario"
)

// A Diagnoser shrinks and explains the failures of one test. Like a Judge, it is a value.
type Diagnoser struct {
	judge  judge.Judge // its runs are experiments
	how    judge.How
	search *search.Search // that has found the failures, or nil
	goal

	// measured is shared by all copies, because one measurement serves all failures of a search.
	measured *measurement
}

// A goal says what a smaller run must keep of the failure that is being diagnosed.
type goal struct {
	isDistinct    bool // its Signature, because other failures are reported too
	ignoresFormat bool // not the format of p.Fatalf, into which the code puts something that differs between runs

	keeps func(*history.History) bool // see search.Search.Edge; may be nil
	short *outcome.Outcome            // see outcome.Failure.Short; may be nil
}

// pursuing returns a Diagnoser whose goal has what the search and the judge know about a failure.
func (d Diagnoser) pursuing(o *outcome.Outcome) Diagnoser {
	d.short = cmp.Or(d.short, o.Short)
	if d.keeps == nil && d.search != nil {
		d.keeps = d.search.Edge(o)
	}
	return d
}

// isSame is RecursIn, adjusted to the goal.
func (g goal) isSame(o, other *outcome.Outcome) bool {
	return g.adjusted((*outcome.Outcome).RecursIn, o, other)
}

// shrinksTo is ShrinksTo, adjusted to the goal.
func (g goal) shrinksTo(o, small *outcome.Outcome) bool {
	return g.adjusted((*outcome.Outcome).ShrinksTo, o, small) && (g.keeps == nil || g.keeps(small.History))
}

func (g goal) adjusted(isSame outcome.Sameness, o, other *outcome.Outcome) bool {
	if g.ignoresFormat {
		o = new(*o)
		o.Format = other.Format
	}
	return isSame(o, other) && (!g.isDistinct || other.Signature() == o.Signature())
}

// A measurement has the margins that advice rests on. Its search plan is nil until a measurement has succeeded.
type measurement struct{ plan *searchplan.Plan }

// New returns a Diagnoser for failures that no search has found.
func New(j judge.Judge) Diagnoser {
	return Diagnoser{judge: j.Experiment(), measured: new(measurement)}
}

// OfSearch returns a Diagnoser that stays inside the space of a search, and advises with its margins.
func OfSearch(s *search.Search) Diagnoser {
	d := New(s.Judge())
	d.search = s
	return d
}

func (d Diagnoser) try(sc scenario.Scenario) *outcome.Outcome { return d.judge.Try(sc, d.how) }

// inspect is try for a run that a report may show.
func (d Diagnoser) inspect(sc scenario.Scenario) *outcome.Outcome {
	d.how.Inspect = true
	return d.try(sc)
}

// Distinguishing returns a Diagnoser for a search that reports several failures. Shrinking then keeps the signature of each.
func (d Diagnoser) Distinguishing() Diagnoser {
	d.isDistinct = true
	return d
}

// A Diagnosis is a failure, as small as it could be made.
type Diagnosis struct {
	*outcome.Outcome
	Why *findcause.Explanation // nil: the failure allows no experiments

	// Unrepeatable says why the failure could not be shrunk, and would be of no use in a file. It is "" if it recurs.
	Unrepeatable string

	// IsCut is true if a rerun was interrupted. The failure is then as it was found.
	IsCut bool
}

// A Shrinker returns a smaller scenario that fails in the same way, and why it does if that is known. It makes its runs
// with the Diagnoser that it is given.
type Shrinker func(Diagnoser, *outcome.Outcome) (scenario.Scenario, *findcause.Explanation)

// A Confirmation says whether a failure recurs.
type Confirmation struct {
	Diagnosis // of the failure as it was found
	Recurs    bool

	diagnoser Diagnoser
	step      int // the first at which the rerun has differed, or 0
}

// Confirm runs a failure again.
func (d Diagnoser) Confirm(o *outcome.Outcome) Confirmation {
	d = d.pursuing(o)
	if o.History != nil {
		o = withPinnedInputs(o)
	}
	if !o.Shrinkable() {
		return Confirmation{Diagnosis: Diagnosis{Outcome: o}}
	}
	d.how.Insists = true
	d.how.EndlessIn = o.EndlessLoop()
	again := d.try(o.Scenario)
	step := difference(o, again)
	d.ignoresFormat = again.Format != o.Format
	if d.isSame(o, again) {
		o = again // it has the lines of all calls
	}
	if step > 0 && !d.recurs(o) {
		return Confirmation{Diagnosis: d.unshrunk(o, step)}
	}
	return Confirmation{Diagnosis{Outcome: o}, true, d, step}
}

// Diagnose shrinks and explains the failure, if it recurs.
func (c Confirmation) Diagnose(shrink Shrinker) Diagnosis {
	if !c.Recurs {
		return c.Diagnosis
	}
	d, o := c.diagnoser, c.Outcome
	small, why := shrink(d, o)
	inFull := d
	inFull.how.EndlessIn = "" // it counts a loop to the limit, as a replay does
	shrunk := inFull.inspect(small)
	if !d.isSame(o, shrunk) && o.Kind == outcome.Spins { // with other inputs, the loop is long but ends
		shrunk, why = inFull.inspect(o.Scenario), nil
	}
	if !d.isSame(o, shrunk) {
		return d.unshrunk(o, c.step)
	}
	shrunk = withFunctions(withPinnedInputs(shrunk))
	d.addCircumstances(shrunk, why)
	saved := report.Described(shrunk, why)
	if shrunk.Notes.Inputs != nil && shrunk.Violation != nil { // the last edit may have been one of the inputs
		saved.Expect = report.ForFile(shrunk).Expect
	}
	return Diagnosis{Outcome: shrunk.With(saved), Why: why}
}

// WhyNotReplayed runs a failure from the text of its file, and returns why that does not show it, or "". It leaves out the
// failures that another run can't show, or would write to the test's log.
func (d Diagnoser) WhyNotReplayed(o *outcome.Outcome, text []byte) string {
	sc, err := scenario.Parse("it does not open", text)
	if err != nil {
		return err.Error()
	}
	if !o.MayRerun() {
		return ""
	}
	again := d.judge.Try(sc, judge.How{Insists: true, EndlessIn: o.EndlessLoop()})
	return prose.If(!o.RecursIn(again) && again.Kind != outcome.Interrupted, "a run from it did not fail in this way")
}

// unshrunk is the diagnosis of a failure that a rerun has not shown. Step is the first at which the runs differ, or 0.
func (d Diagnoser) unshrunk(o *outcome.Outcome, step int) Diagnosis {
	if d.judge.IsInterrupted() {
		cut := o.With(report.ForFile(o))
		cut.IsUrgent = true
		return Diagnosis{Outcome: cut, IsCut: true}
	}
	return Diagnosis{Outcome: o, Unrepeatable: NotRepeatable(o, step)}
}

// recurs reports whether a failure comes at the same instant in several more runs. Then they differ only in what does
// not matter, such as the text of an ID with the real time in it.
func (d Diagnoser) recurs(o *outcome.Outcome) bool {
	for range 3 {
		if again := d.try(o.Scenario); !d.isSame(o, again) || again.At() != o.At() {
			return false
		}
	}
	return true
}

// difference returns the first step at which two runs differ; 0: none.
func difference(a, b *outcome.Outcome) (step int) {
	if a.History == nil || b.History == nil {
		return 1
	}
	return history.FirstDifference(a.History, b.History)
}

// NotRepeatable returns what to do about a failure that can't be repeated. Step is the first
// one that differed, or 0.
func NotRepeatable(o *outcome.Outcome, step int) string {
	text := "Another run of this scenario was not the same"
	if step > 0 {
		text += fmt.Sprintf(" from step %d on", step)
	}
	return text + ", so the failure can't be shrunk or reproduced. " + coverage.WhyRunsDiffer(runtimehook.Enabled(), o.OwnVariables)
}
