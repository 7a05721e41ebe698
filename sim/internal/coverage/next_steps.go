package coverage

import "driftlock/sim/internal/base/prose"

// nextSteps returns what the user could add to the test, the most valuable first. It is the row "Next" of a summary.
func nextSteps(c *Coverage) (r prose.Remarks) {
	ownsCode := c.Code && !c.IsInSuite // in a suite, the user has written neither the workload nor the space
	hasLock := c.Grants > 0 || c.Locks.UnjudgedKey != "" || c.mayLock() && c.Locks.KeepsKeys
	isMarked := c.ChecksWork() || c.Locks.UsesHolds
	hasTooFewRuns := c.Undecided() && !c.isFixed || c.HasFewCases && c.Inconclusive(CodeIsCorrect) != nil
	passedWithoutLock := c.Control.Controls > 0 && c.Control.Noticed == "" // in the negative control

	r.AddIf(c.Reach.unreachable() != "", "an address was never reached: %s", c.Reach.unreachable())
	r.AddIf(hasTooFewRuns, "run at least %d scenarios, because with fewer the test may be inconclusive", EnoughRuns)
	r.AddIf(ownsCode && hasLock && !isMarked, "mark the work that the lock protects, with p.Critical or p.Resource")
	r.AddIf(!c.IsInSuite && c.lacksContention(), "let two clients want the same lock, which none did")
	r = append(r, newTimeScale(c).advice()...)
	r.AddIf(len(c.Assertions.Asserted) > 0 && passedWithoutLock,
		"break the code once to see p.Assert fail: it held without the lock too")
	return r
}
