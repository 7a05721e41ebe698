package judge

import (
	"errors"
	"fmt"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/rules"
)

// This file deals with what a run shows to be wrong although it violates no invariant. Once such a finding is
// confirmed, the scenario gets its name, and is then an ordinary failure, which shrinks and is saved.

// findings returns the findings of a run that the test has neither allowed nor accepted. Only a service is searched
// for them: code that waits forever, leaks goroutines, retries without backoff or deletes another client's lock.
func (t trial) findings(o *outcome.Outcome) (all []outcome.Finding) {
	if o.Failed() || !rules.IsService(&o.Scenario) || !t.hasWorkload {
		return nil
	}
	all = t.namedByScenario(o)
	if !hasProbes(&o.Scenario) {
		for _, detect := range t.findingDetectors() {
			all = append(all, detect(o)...)
		}
	}
	return slices.DeleteFunc(all, func(f outcome.Finding) bool {
		isAccepted := func(known config.Accepted) bool { return callsite.Hang(callsite.Parse(f.Trace)).WaitsIn(known.Name) }
		return t.config.AllowedWarnings.Cover(f.Name, f.About) || slices.ContainsFunc(t.config.Accepted, isAccepted)
	})
}

// namedByScenario returns the findings that take further runs, and are therefore sought only if the scenario names them.
func (t trial) namedByScenario(o *outcome.Outcome) []outcome.Finding {
	t = t.aside()
	switch rules.Warning(o.Scenario.Service.FailsOn) {
	case rules.StopsWorking:
		return t.stopsWorking(o)
	case rules.GoroutineLeak:
		return t.leftByActions(o)
	}
	return nil
}

// failByFinding lets a run fail if it has the finding that its scenario names.
func (t trial) failByFinding(o *outcome.Outcome) {
	if o.Scenario.Service == nil || o.Scenario.Service.FailsOn == "" {
		return
	}
	for _, f := range t.findings(o) {
		if string(f.Name) == o.Scenario.Service.FailsOn {
			o.Failure = outcome.Failure{Kind: outcome.Found, Finding: &f, Err: errors.New(f.Text)}
			if f.Trace != "" {
				o.Err = callsite.WithStacks(o.Err, f.Trace)
			}
			return
		}
	}
}

// mostVanished is how often a finding may vanish in a longer run before it is taken for slow code for good. It trades the time
// of a search for the hangs at a line that is often slow.
const mostVanished = 12

// A findingKey says which findings are counted together. A wait on a silent connection counts apart from other waits at its line.
type findingKey struct {
	signature string
	inSilence bool
}

// confirmFindings looks into the findings of a run that has passed. It returns that run, or a failure that stands for it.
// Such a failure may yet be replaced by a rerun, so its finding counts as reported only in Settle.
func (t trial) confirmFindings(o *outcome.Outcome) *outcome.Outcome {
	if t.NoFindings || t.Account == nil || o.IsAccepted() { // an accepted failure has its consequences
		return o
	}
	for _, f := range t.findings(o) {
		key := findingKey{f.Signature(), hasSilence(&o.Scenario)}
		if t.vanished[key] >= mostVanished || t.reportedFindings[f.Signature()] {
			continue
		}
		if f.IsOnlyQuiet && !t.getsOnWithoutSilence(o) {
			continue
		}
		last, confirmed := t.confirm(o, f)
		if confirmed == nil {
			t.vanished[key]++
			if t.vanished[key] == mostVanished {
				t.account().Warn(t.givenUp(&f))
			}
			continue
		}
		t.account().Warn(warningOf(last, confirmed))
		if failed := t.asFailure(o, last, f.Name); failed != nil {
			return failed
		}
		t.reportedFindings[f.Signature()] = true
	}
	return o
}

// givenUp says that the search no longer looks into a finding.
func (j Judge) givenUp(f *outcome.Finding) coverage.Warning {
	what := "the code"
	if f.About != "" {
		what = fmt.Sprintf("the action %q", f.About)
	}
	const format = "In %d runs, %s was still waiting at %s when the recovery period ended, but not in a longer run. " +
		"Later runs were not checked for %s there."
	text := fmt.Sprintf(format, mostVanished, what, f.Line, f.Name)
	if !j.config.Suite.IsSet {
		text += " Recovery(d) on the space sets a longer recovery period."
	}
	return coverage.Warning{Name: rules.RecoversSlowly, About: f.About, Text: text}
}

// confirm doubles the recovery period of a run while it has a finding. It returns the last run with that finding, or nil.
func (t trial) confirm(o *outcome.Outcome, f outcome.Finding) (*outcome.Outcome, *outcome.Finding) {
	t.SparesTest = true
	for recovery := range LongerRecoveries(o.Scenario.Service.Recovery, f.LongestRecovery, 2) {
		sc := WithRecovery(o.Scenario, recovery)
		if sc.Check() != nil {
			break
		}
		longer := t.run(sc)
		t.Excuse(longer, rules.LongerWait)
		again := t.findings(longer)
		i := slices.IndexFunc(again, func(other outcome.Finding) bool { return other.Signature() == f.Signature() })
		if i < 0 {
			return nil, nil
		}
		o, f = longer, again[i]
	}
	return o, &f
}

// asFailure returns the run of a confirmed finding as a failure, or nil if it does not recur. First is the same run
// with the usual recovery period.
func (t trial) asFailure(first, last *outcome.Outcome, name rules.Warning) *outcome.Outcome {
	fail := func(o *outcome.Outcome) *outcome.Outcome {
		sc := o.Scenario.Clone()
		sc.Service.FailsOn = string(name)
		return t.run(sc)
	}
	failed := fail(last)
	if !failed.Failed() { // the code does not repeat, and the warning fails the test
		return nil
	}
	if first != last {
		t.Account = nil
		if short := fail(first); failed.RecursIn(short) {
			failed.Short = short
		}
	}
	return failed
}

func warningOf(o *outcome.Outcome, f *outcome.Finding) coverage.Warning {
	w, advice := coverage.Warning{Name: f.Name, About: f.About, Text: f.Text}, f.Advice
	for _, s := range o.History.Injections {
		w.Text += ". Before that, " + s.Says()
		if s.Kind == fault.Silence && DeadlineAdvice(o) != "" {
			advice = DeadlineAdvice(o)
		}
	}
	w.Text += ". To fix it, " + advice + "."
	return w
}

// longestRecoveryFor returns how long the code gets to come back in the scenario of a run.
func (j Judge) longestRecoveryFor(o *outcome.Outcome) clock.Duration {
	switch {
	case j.SpaceSettings().HasRecovery:
		return 0
	case o.Notes.Silence != nil:
		return longestRecoveryInSilence(o)
	}
	return LongestRecovery
}

// longestRecoveryInSilence ends shortly before TCP's own timeout, which is no way out of a silence.
func longestRecoveryInSilence(o *outcome.Outcome) clock.Duration {
	return clock.Duration(o.Notes.Silence.At + int64(fault.SilenceTimeout)*9/10 - rules.RecoveryFrom(&o.Scenario))
}
