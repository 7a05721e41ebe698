package coverage

import (
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/run/rules"
)

// Code can take a lock and pass, although the test checks nothing that the lock protects. This file tells two cases apart:
//
//   - The code calls p.Lock(), and marks no work. The simulator still checks that the lock never has two holders, so the
//     test passes. Its summary begins with "only the lock was checked".
//   - The code calls SetNX, and the test has neither simtest.LockKeys, nor a mark, nor an assertion. No run could have
//     failed, so the test gets the warning nothing-checked.

var idleAnalyzer = analyzer{warnings: (*Coverage).idleWarnings}

// idleWarnings are about a service that does nothing at all. They exempt code whose goroutines the search has preempted, or
// whose inputs it has varied, because the search can break such code without a request.
func (c *Coverage) idleWarnings() (w Warnings) {
	isPreemption := func(e *searchplan.Entry) bool { return e.Subject == searchplan.CallSite && e.Injected > 0 }
	isVaried := len(c.Plan.Where(isPreemption)) > 0 || c.Plan != nil && c.Plan.Explored > 0
	w.AddIf(c.SeemsIdle() && !isVaried, rules.NoEvidence,
		"The code sent no request and marked no work. Say what it must get to, with simtest.Sometimes and p.Reached.")
	return w
}

// uncheckedWarnings are about a test in which no run has reached any marked work.
func (c *Coverage) uncheckedWarnings() (w Warnings) {
	isBehindTimer := c.MarkedWork.BehindTimer != "" && !c.ChecksWork()
	w.AddIf(isBehindTimer, rules.NothingChecked, "No run reached %q, because the code first waits for a timer that is longer "+
		"than the runs. Set the space's Length, or give the code a shorter interval in the test.", c.MarkedWork.BehindTimer)
	isEmpty := !isBehindTimer && c.checksNothing() && len(c.controlWarnings()) == 0
	w.AddIf(isEmpty, rules.NothingChecked, "The code takes a lock, but no run reached "+
		"p.Critical, p.Resource, p.Assert, p.Eventually or an action. If the work waits for a long timer, set the space's Length. "+
		"Otherwise mark it, or replace the test's if and p.Fatalf with p.Assert.")
	return w
}

// ChecksWork reports whether some run has got to a mark or to p.Assert.
func (c *Coverage) ChecksWork() bool {
	return c.Marks.HasMarks() || len(c.MarkedWork.Work)+len(c.Assertions.Asserted) > 0
}

// onlyLock begins the summary of a pass for which checksOnlyLock holds.
const onlyLock = "only the lock was checked"

// checksOnlyLock reports whether the invariants of a known lock are all that the test is known to check.
func (c *Coverage) checksOnlyLock() bool {
	hasOtherChecks := c.ChecksWork() || len(c.Assertions.Checks) > 0 || c.Models.Model.Sum().Judged > 0
	return c.Code && !c.IsInSuite && c.Grants > 0 && !hasOtherChecks
}

// checksNothing reports whether the code seems to take a lock that the simulator does not know, and the test has seen
// none of its work. The invariants of a known lock count as a check.
func (c *Coverage) checksNothing() bool {
	hasUnknownLock := c.Grants == 0 && c.Locks.Retaken > 0
	if !c.Service || !c.Code || !hasUnknownLock {
		return false
	}
	isMarked := c.Marks.HasMarks() || plansWork(c.Plan) || c.Locks.UsesHolds
	hasOwnChecks := len(c.Sometimes.Reached)+len(c.Assertions.Checks)+len(c.Repeat.Actions) > 0 ||
		c.Sometimes.Undeclared != "" || c.Reach.ReadsStore
	// A test that has failed in the negative control checks something, even if we cannot see what.
	return !isMarked && !hasOwnChecks && c.Control.Noticed == ""
}
