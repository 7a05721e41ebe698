package judge

import (
	"errors"
	"slices"

	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/callsite"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/simerr"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/verdict"
	"driftlock/sim/scenario"
)

// This file picks the one failure of a run in which several things have gone wrong. Say that the code sends a command which the
// simulated Redis lacks, panics at the error, and so never releases its lock. The run has three faults, but the last two only
// follow from the first, so its failure is Unsimulated.

// A finishedRun is a run that has no Failure yet, with what the test says about failures.
type finishedRun struct {
	outcome     *outcome.Outcome
	end         ending
	options     *config.Config
	hasWorkload bool // the clients have run the user's code, and not built-in steps
	test        T    // may be nil
}

// blamed returns the run's verdict without the violations that are not the fault of the code.
func (r finishedRun) blamed() verdict.Verdict {
	v := r.outcome.Verdict
	v.Violations = slices.DeleteFunc(slices.Clone(v.Violations), r.excuses)
	return v
}

func (r finishedRun) excuses(v verdict.Violation) bool {
	switch {
	case r.isProbing():
		return true
	case rules.LostTokens.Covers(v.Invariant) && r.hasLostTokens():
		return true
	case r.outcome.LockBroke && r.outcome.Verdict.IsBeyondLock(v): // the test has LockMayBreak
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
	return verdict.Explained(scenario.StaleWrite, r.outcome.Verdict.Unmet)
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
	case !end.returned && !o.Notes.WouldFailTest:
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
