package judge

import (
	"errors"
	"slices"

	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/simerr"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// This file decides whether a run has failed, and picks one failure if several things have gone wrong. Say that the code
// sends a command which the simulated Redis lacks, panics at the error, and so never releases its lock. That is three
// problems, but the last two only follow from the first, so the run's failure is Unsimulated.
//
// These rules look at one run. A rerun may still excuse its failure: doc.go has all steps.

// A finishedRun is a run that has no Failure yet, with what the test says about failures.
type finishedRun struct {
	outcome     *outcome.Outcome // has the history and its violations, and gets the Failure
	end         ending
	options     *config.Config // of the test
	hasWorkload bool           // the clients have run the user's code, and not built-in steps
	test        T              // the *testing.T that the code may use, or nil
}

// An ending is what the history of a run does not say about its end.
type ending struct {
	err         error        // from the simulator, if it could not finish the run
	returned    bool         // the code has not called runtime.Goexit
	isMarked    bool         // the testing.T has failed during the run, as by t.Errorf
	hasDataRace bool         // the race detector has reported one during the run
	panicked    *world.Panic // of the code, which includes a call of p.Fatalf
	fatal       *notes.Fatal // the message and the format of such a call
	misuse      *string      // how the code has misused the simulator's API
	ownCheck    *world.Panic // a check that a property makes after the run has failed
}

// isCut reports whether real time has ended the run early: the code spun for too long, or the test was interrupted.
func (e ending) isCut() bool {
	return errors.Is(e.err, simerr.ErrSpinsOnMemory) || errors.Is(e.err, simerr.ErrInterrupted)
}

// decide sets the run's Failure, and the fields that say which violations count.
func (r finishedRun) decide() {
	o := r.outcome
	if o.History != nil { // a run that the simulator has given up has no history and no verdict
		o.Overlaps = o.Verdict.Unchecked().Overlaps
		o.LockBroke = r.options.LetsLockBreak(&o.Scenario) && slices.ContainsFunc(o.Verdict.Violations, o.Verdict.IsBeyondLock)
		o.Blamed = r.blamed()
	}
	o.Failure = r.failure()
}

// confirmPass is the last step for a run that has no failure, or only one that the test accepts. It may still fail the run.
func (r finishedRun) confirmPass() {
	o, end := r.outcome, r.end
	switch {
	case end.isCut(): // the rest of the run is unknown, so it is no pass
		o.Failure = outcome.Failure{Kind: kindOf(end.err), Err: end.err}
	case end.ownCheck != nil && !r.isProbing():
		end.ownCheck.Step, end.ownCheck.At = o.History.Len(), o.History.End
		o.Failure = outcome.Failure{Kind: outcome.Fatal, Panic: end.ownCheck}
	}
}

// blamed returns the run's verdict without the violations that are not the fault of the code.
func (r finishedRun) blamed() invariants.Verdict {
	v := r.outcome.Verdict
	v.Violations = slices.DeleteFunc(slices.Clone(v.Violations), r.excuses)
	return v
}

func (r finishedRun) excuses(v invariants.Violation) bool {
	switch {
	case r.isProbing():
		return true
	case rules.LostTokens.Covers(v.Invariant) && r.hasLostTokens():
		return true
	case r.outcome.LockBroke && r.outcome.Verdict.IsBeyondLock(v): // the test has LockMayBreak, and no lock tolerates this scenario
		return true
	case r.end.isCut(): // the code has not had the time to clean up or to recover
		return v.Invariant == scenario.LeftoverKey || v.Invariant == scenario.NoRecovery
	}
	return false
}

// hasLostTokens reports whether servers have forgotten fencing tokens, which no workload can prevent. That is no excuse in a
// sweep, or in a scenario with resources of its own, because those may be about just that.
func (r finishedRun) hasLostTokens() bool {
	sc := &r.outcome.Scenario
	if !r.hasWorkload || rules.IsSweep(sc) || len(sc.Resources) > 0 {
		return false
	}
	return invariants.Explained(scenario.StaleWrite, r.outcome.Verdict.Unmet)
}

// isProbing reports whether a run with probes has got to its end. Probes are calls of the service's actions that the search
// adds after the faults. The test has not asked for those, so its checks may not hold.
func (r finishedRun) isProbing() bool {
	return hasProbes(&r.outcome.Scenario) && r.outcome.History != nil && !r.end.isCut()
}

// failure returns how the run has failed. The first case that holds wins, because the later ones may only follow from it.
func (r finishedRun) failure() outcome.Failure {
	o, end, lacking := r.outcome, r.end, r.lacking()
	switch {
	case r.isProbing():
		return outcome.Failure{}
	case end.misuse != nil:
		return outcome.Failure{Kind: outcome.Misused, Err: errors.New(*end.misuse)}
	case len(lacking) > 0:
		return outcome.Failure{Kind: outcome.Unsimulated, Lacking: lacking, Err: end.err}
	case end.panicked != nil:
		return failureByPanic(end)
	case end.isCut() && !o.Blamed.OK(): // the violation came before the cut
		return failureByViolation(o)
	case end.err != nil:
		return outcome.Failure{Kind: kindOf(end.err), Err: end.err}
	case !end.returned && r.test != nil && r.test.Skipped(): // the code has called t.Skip
		r.test.SkipNow()
	case !end.returned && !o.Notes.WouldFailTest: // that note stands for a t.Errorf that was kept from the real test
		return outcome.Failure{Kind: outcome.Exited}
	case end.isMarked || o.Notes.WouldFailTest:
		return outcome.Failure{Kind: outcome.Marked, HasDataRace: end.hasDataRace}
	}
	return failureByViolation(o)
}

// lacking returns what the code needs of Redis and the simulated servers lack, unless the test allows it.
func (r finishedRun) lacking() (names []string) {
	if r.outcome.History == nil {
		return nil
	}
	for _, gap := range r.outcome.History.Gaps {
		if gap.Kind == history.Unsimulated && !r.options.Allows(gap.Name) && !slices.Contains(names, gap.Name) {
			names = append(names, gap.Name)
		}
	}
	return names
}

// failureByViolation returns the worst violation for which the code is blamed, or no failure.
func failureByViolation(o *outcome.Outcome) outcome.Failure {
	if o.Blamed.OK() {
		return outcome.Failure{}
	}
	return outcome.Failure{Kind: outcome.Violated, Violation: new(o.Blamed.Worst())}
}

func failureByPanic(end ending) outcome.Failure {
	f := outcome.Failure{Kind: outcome.Panicked, Panic: end.panicked, Err: end.err}
	if end.fatal != nil && f.Panic.Value == end.fatal.Message {
		f.Kind, f.Format = outcome.Fatal, end.fatal.Format
	} else if _, ok := f.Panic.Value.(simerr.Exit); ok {
		f.Kind = outcome.Quit
	}
	return f
}

// kindOf returns the kind of failure of a run that has ended with an error.
func kindOf(err error) outcome.Kind {
	_, hasStacks := errors.AsType[*callsite.StackError](err)
	switch {
	case errors.Is(err, simerr.ErrInterrupted):
		return outcome.Interrupted
	case errors.Is(err, world.ErrNothingToRun):
		return outcome.Misused
	case errors.Is(err, simerr.ErrLeft):
		return outcome.NeverEnds
	case errors.Is(err, world.ErrTooLong) && (hasStacks || errors.Is(err, simerr.ErrStandstill)):
		return outcome.Spins
	case errors.Is(err, world.ErrTooLong):
		return outcome.TooLong
	}
	return outcome.Unfinished
}
