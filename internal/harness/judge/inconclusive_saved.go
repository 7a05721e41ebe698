package judge

import (
	"cmp"
	"errors"
	"slices"

	"driftlock/internal/simdata/fault"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// This file has the reasons why the pass of a saved failure does not show that it is fixed.

// savedReasons return a clause, or "".
var savedReasons = []struct {
	name  string
	check func(*Outcome) string
}{
	{"no-read", func(o *Outcome) string {
		return clauseIf(o.expects(scenario.LostUpdate) && !o.has(history.Looked), "the code reads no p.Resource in it")
	}},
	{"no-write", func(o *Outcome) string {
		writes := o.has(history.Used) || o.has(history.Wrote)
		return clauseIf(o.expects(scenario.LostUpdate, scenario.StaleWrite) && !writes, "the code writes to no p.Resource in it")
	}},
	{"no-section", func(o *Outcome) string {
		return clauseIf(o.expects(scenario.TwoHolders) && !o.knowsLock(),
			"the code enters no p.Critical in it, and has no known lock")
	}},
	{"no-check", func(o *Outcome) string {
		return clauseIf(o.expects(scenario.NoRecovery) && !o.knowsLock() && o.History.Expectations == 0,
			"the code does not call p.Eventually in it, and has no known lock")
	}},
}

// WhyNoFix returns why the pass of a saved failure does not show that it is fixed, or "". If the run could not be judged
// at all, that is an error.
func (j *Judge) WhyNoFix(o *Outcome) (why string, err error) {
	if o.expects(scenario.WrongOwner, scenario.StaleWrite) && len(o.Verdict.Leases) == 0 {
		if e := j.Evidence(o); len(e.Candidates) > 0 && len(j.rules.LockKeys) == 0 {
			return "", errors.New("it can no longer be judged, because no lock is known. " + e.suggestion())
		}
	}
	for _, r := range savedReasons {
		if why := r.check(o); why != "" {
			return cmp.Or(o.StaleInputs(), why), nil
		}
	}
	return o.StaleInputs(), nil
}

// MissedCall says which aimed fault of the run has not struck, or returns "".
func (o *Outcome) MissedCall() string {
	for i, a := range o.Scenario.Aimed {
		switch {
		case slices.ContainsFunc(o.History.Strikes, func(s history.Strike) bool { return s.Index == i }):
		case !fault.Aimed(a.Kind).InCode():
			return a.On + " no longer makes the call that its fault waits for"
		case a.Key != "":
			return a.On + " no longer gets to the place in " + a.Key + " that its fault waits for"
		}
	}
	return ""
}

func clauseIf(holds bool, clause string) string {
	if holds {
		return clause
	}
	return ""
}

// expects reports whether the scenario was saved with a violation of one of some invariants.
func (o *Outcome) expects(invariants ...scenario.Invariant) bool {
	expect := o.Scenario.Expect
	return expect != nil && slices.ContainsFunc(invariants, func(i scenario.Invariant) bool {
		return slices.Contains(expect.Breaks, i)
	})
}

func (o *Outcome) knowsLock() bool {
	return len(o.Verdict.Leases) > 0 || o.has(history.Named) || o.has(history.Wanted)
}

// IsAccepted reports whether the run has had a failure that the test accepts.
func (o *Outcome) IsAccepted() bool { return len(o.accepted) > 0 }
