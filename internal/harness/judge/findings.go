package judge

import (
	"errors"
	"fmt"
	"slices"

	"driftlock/clock"
	"driftlock/internal/simdata/callsite"
	"driftlock/internal/simdata/config"
	"driftlock/internal/simdata/fault"
	"driftlock/internal/simdata/rules"
	"driftlock/sim/scenario"
)

// This file deals with what a run shows to be wrong although it violates no invariant. Such a finding is a warning. Under the
// full gate the scenario gets its name, and is then an ordinary failure, which shrinks, is saved, and fails with any gate.

// A finding is one of a run.
type finding struct {
	name  rules.Warning
	about string // the action or the work, or ""
	line  string // of the code
	text  string // what was seen
	cure  string
	trace string // the stack trace of the goroutine, or ""
	at    int64

	// longestCalm is the calm time that it must outlast. It is 0 if no time would cure it.
	longestCalm clock.Duration

	// isOnlyQuiet says that a client sends no more requests, which it might not do without the silence either.
	isOnlyQuiet bool
}

// signature returns what the findings have in common that are reported as one.
func (f *finding) signature() string { return fmt.Sprintf("%s %q %s", f.name, f.about, f.line) }

func (f *finding) warning() Warning { return Warning{Name: f.name, About: f.about} }

// detectors return the findings of a run that has passed.
var detectors = []func(*Judge, *Outcome) []finding{
	(*Judge).stuckActions, (*Judge).stuckCall, (*Judge).leaks, (*Judge).retryStorm, (*Judge).foreignDelete,
}

// findings returns those of a run that the test has neither allowed nor accepted.
func (j *Judge) findings(o *Outcome) (all []finding) {
	if o.Failed() || !rules.Findings.In(&o.Scenario) || !j.code {
		return nil
	}
	for _, detect := range detectors {
		all = append(all, detect(j, o)...)
	}
	return slices.DeleteFunc(all, func(f finding) bool {
		isAccepted := func(known config.Accepted) bool { return callsite.Hang(callsite.Parse(f.trace)).WaitsIn(known.Name) }
		return j.rules.AllowedWarnings.Cover(f.name, f.about) || slices.ContainsFunc(j.rules.Accepted, isAccepted)
	})
}

// failByFinding lets a run fail if it has the finding that its scenario names.
func (j *Judge) failByFinding(o *Outcome) {
	if o.Scenario.Service == nil || o.Scenario.Service.FailsOn == "" {
		return
	}
	for _, f := range j.findings(o) {
		if string(f.name) == o.Scenario.Service.FailsOn {
			o.Failure, o.finding, o.Err = Found, &f, errors.New(f.text)
			if f.trace != "" {
				o.Err = callsite.WithStacks(o.Err, f.trace)
			}
			return
		}
	}
}

// mostDoubts is how often a finding may vanish in a longer run before it is taken for slow code for good. It trades the time
// of a search for the hangs at a line that is often slow.
const mostDoubts = 12

// heed looks into the findings of a run of the search. It returns that run, or a failure that stands for it.
func (j *Judge) heed(o *Outcome) *Outcome {
	if j.onlyMeasures || len(o.accepted) > 0 { // an accepted failure has its consequences
		return o
	}
	for _, f := range j.findings(o) {
		key := fmt.Sprint(f.signature(), hasSilence(&o.Scenario))
		if j.doubted[key] >= mostDoubts || j.doubted[f.signature()] > 0 {
			continue
		}
		if j.doubted == nil {
			j.doubted = map[string]int{}
		}
		o.Keep()
		if f.isOnlyQuiet && !j.getsOnWithoutSilence(o) {
			continue
		}
		last, confirmed := j.confirm(o, f)
		if confirmed == nil {
			if j.doubted[key]++; j.doubted[key] == mostDoubts {
				j.found = append(j.found, givenUp(&f))
			}
			continue
		}
		j.found = append(j.found, j.warningOf(last, confirmed))
		if failed := j.asFailure(o, last, f.name); failed != nil {
			return failed
		}
		j.doubted[f.signature()] = 1 // one warning is enough
	}
	return o
}

// givenUp says that the search no longer looks into a finding.
func givenUp(f *finding) Warning {
	what := "the code"
	if f.about != "" {
		what = fmt.Sprintf("the action %q", f.about)
	}
	const format = "In %d runs, %s was still waiting at %s when the calm time ended, but not in a longer run. " +
		"Later runs were not checked for %s there. Recovery(d) on the space sets a longer calm time."
	text := fmt.Sprintf(format, mostDoubts, what, f.line, f.name)
	return Warning{Name: rules.RecoversSlowly, About: f.about, Text: text}
}

// confirm doubles the calm time of a run for as long as it has a finding. It returns the last run with that finding, or nil.
func (j *Judge) confirm(o *Outcome, f finding) (*Outcome, *finding) {
	for o.Scenario.Service.Recovery < f.longestCalm {
		sc := withRecovery(o.Scenario, min(2*o.Scenario.Service.Recovery, f.longestCalm))
		if sc.Check() != nil {
			break
		}
		longer := j.tryWithoutHarm(sc).Keep()
		j.excuse(longer, rules.LongerWait)
		again := j.findings(longer)
		i := slices.IndexFunc(again, func(other finding) bool { return other.signature() == f.signature() })
		if i < 0 {
			return nil, nil
		}
		o, f = longer, again[i]
	}
	return o, &f
}

// asFailure returns the run of a confirmed finding as a failure if the gate is full, and otherwise nil. First is the same run
// with the usual calm time.
func (j *Judge) asFailure(first, last *Outcome, name rules.Warning) *Outcome {
	if j.Gate != rules.FullGate {
		return nil
	}
	fail := func(o *Outcome) *Outcome {
		sc := o.Scenario.Clone()
		sc.Service.FailsOn = string(name)
		return j.Try(sc)
	}
	failed := fail(last)
	if !failed.Failed() { // the code does not repeat, and the warning gates
		return nil
	}
	if first != last {
		defer j.experiment()()
		if short := fail(first); failed.Like(short) {
			failed.short = short
		}
	}
	return failed
}

func (j *Judge) warningOf(o *Outcome, f *finding) Warning {
	w, cure := f.warning(), f.cure
	w.Text = f.text
	for _, s := range o.History.Strikes {
		w.Text += ". Before that, " + s.Says()
		if s.Kind == fault.Silence && deadlineAdvice(o) != "" {
			cure = deadlineAdvice(o)
		}
	}
	w.Text += ". To cure it, " + cure + "." + j.howToSee()
	return w
}

// howToSee returns the last sentence of a warning about one run.
func (j *Judge) howToSee() string {
	if j.ShowsRun == "" {
		return " DRIFTLOCK_STRICT=all shows the run."
	}
	return " This shows the run: " + j.ShowsRun
}

// longestCalmFor returns how long the code gets to come back in a scenario. TCP's own timeout is no way out of a silence.
func (j *Judge) longestCalmFor(sc *scenario.Scenario) clock.Duration {
	switch {
	case j.settings.HasRecovery:
		return 0
	case hasSilence(sc):
		return clock.Duration(fault.SilenceTimeout)*9/10 - clock.Duration(sc.CalmFrom())
	}
	return longestRecovery
}
