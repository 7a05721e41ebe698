package coverage

import (
	"errors"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/scenario"
)

// A saved failure that passes is not always fixed. Say a file was saved with a lost update, and somebody has since removed
// the call of p.Resource from the code. The file now passes because nothing checks the update. This file finds such passes,
// and says why they show no fix, as in "the code reads no p.Resource in it".

// A SavedCheck is what the code must get to in order to violate some invariants.
type SavedCheck struct {
	Name       string
	Lack       string // says that a run has not got there
	invariants []scenario.Invariant
	IsIn       func(*outcome.Outcome) bool
	isCovered  func(*Evidence) bool // some run of the search has got there
}

var savedChecks = []SavedCheck{
	{
		"no-read", "the code reads no p.Resource in it", []scenario.Invariant{scenario.LostUpdate},
		func(o *outcome.Outcome) bool { return o.Has(history.Looked) },
		func(e *Evidence) bool { return e.Marks.Reads > 0 },
	},
	{
		"no-write", "the code writes to no p.Resource in it", []scenario.Invariant{scenario.LostUpdate, scenario.StaleWrite},
		func(o *outcome.Outcome) bool { return o.Has(history.Used) || o.Has(history.Wrote) },
		func(e *Evidence) bool { return e.Marks.Writes > 0 },
	},
	{
		"no-section", "the code enters no p.Critical in it, and has no known lock", []scenario.Invariant{scenario.TwoHolders},
		knowsLock,
		func(e *Evidence) bool { return e.Grants > 0 },
	},
	{
		"no-check", "the code does not call p.Eventually in it, and has no known lock", []scenario.Invariant{scenario.NoRecovery},
		func(o *outcome.Outcome) bool { return knowsLock(o) || o.History.Expectations > 0 },
		func(e *Evidence) bool { return e.Grants > 0 || len(e.Assertions.Checks) > 0 },
	},
}

// MissedCheck returns the check that has failed when a scenario was saved and that its run no longer gets to, or nil. A
// fix may refuse the request that led there. So the file is stale only if no other run gets there either.
func MissedCheck(o *outcome.Outcome) *SavedCheck {
	for i, check := range savedChecks {
		if expects(o, check.invariants...) && !check.IsIn(o) {
			return &savedChecks[i]
		}
	}
	return nil
}

// isRefuted reports whether the search has got to the check for want of which a warning was given.
func (e *Evidence) isRefuted(w Warning) bool {
	return slices.ContainsFunc(savedChecks, func(check SavedCheck) bool { return check.Name == w.Unless && check.isCovered(e) })
}

// UnknownLock returns an error if a saved failure needs a lock, and its run has set a key that may be that lock, but the test
// has no LockKeys. A fix may replace the lock with another key, such as an idempotency key. So if the file records its
// LockKeys, only a key that matches them counts, with whatever command it was written.
func (t Test) UnknownLock(o *outcome.Outcome) error {
	if !expects(o, scenario.WrongOwner, scenario.StaleWrite) || len(o.Verdict.Leases) > 0 || len(t.Config.LockKeys) > 0 {
		return nil
	}
	e, saved := t.Evidence(o), config.Config{LockKeys: o.Scenario.CheckedWith.LockKeys}
	if slices.ContainsFunc(o.History.Calls, func(c history.Call) bool { return c.Trip.Wrote && saved.IsLockKey(c.Key) }) {
		return errors.New("it can no longer be checked, because no lock is known. Restore the option simtest.LockKeys")
	}
	for key := range e.Locks.Candidates {
		if len(saved.LockKeys) == 0 || saved.IsLockKey(key) {
			return errors.New("it can no longer be checked, because no lock is known. " + e.suggestion())
		}
	}
	return nil
}

// MissedCall says which aimed fault of the run was not injected, or returns "".
func MissedCall(o *outcome.Outcome) string {
	for i, a := range o.Scenario.Aimed {
		switch {
		case slices.ContainsFunc(o.History.Injections, func(s history.Injection) bool { return s.Index == i }):
		case !fault.Aimed(a.Kind).InCode():
			return a.On + " no longer makes the call that its fault waits for"
		case a.Key != "":
			return a.On + " no longer gets to the place in " + a.Key + " that its fault waits for"
		}
	}
	return ""
}

// expects reports whether the scenario was saved with a violation of one of some invariants.
func expects(o *outcome.Outcome, invariants ...scenario.Invariant) bool {
	expect := o.Scenario.Expect
	return expect != nil && slices.ContainsFunc(invariants, func(i scenario.Invariant) bool {
		return slices.Contains(expect.Breaks, i)
	})
}

func knowsLock(o *outcome.Outcome) bool {
	return len(o.Verdict.Leases) > 0 || o.Has(history.Named) || o.Has(history.Wanted)
}
