package coverage

import (
	"slices"

	"driftlock/sim/internal/base/prose"
)

// This file writes the row "Note" of a full summary. A note says how a test could show more, and never fails it. For
// code that takes p.Lock() and only sleeps, the row is:
//
//	Note:    No lock was lost: let the work take longer.
//	         The code wrote to no p.Resource and entered no p.Critical, so only the test's own checks can notice two
//	         clients that work at the same time.

func passNotes(c *Coverage) (r prose.Remarks) {
	r.AddIf(c.Reach.unreachable() != "", "%s", c.Reach.unreachable())
	if c.IsInSuite { // its user has written neither the space nor the workload, which the other notes are about
		return r
	}
	return slices.Concat(r, notesOnUnknownLocks(c), notesOnRuns(c), notesOnLeases(c))
}

// notesOnUnknownLocks says what could not be checked, because the simulator doesn't know the code's lock.
func notesOnUnknownLocks(c *Coverage) (r prose.Remarks) {
	usesOnlyRedis, isMarked := c.Grants == 0 && c.Traffic.Commands > 0, c.Marks.HasMarks()
	r.AddIf(usesOnlyRedis && !isMarked && c.mayLock(),
		"No lock is known, so only the test's own checks were made. See simtest.LockKeys and p.Critical.")
	r.AddIf(usesOnlyRedis && isMarked,
		"No lock is known, so only the marked work was checked, and not who owns a key. See simtest.LockKeys.")
	r.AddIf(c.Locks.UnjudgedKey != "" && !isMarked, "The redlock on %q was not checked, because your code has built it. "+
		"Mark its work with p.Critical. Or use p.Witness(lock) in its place, if it uses all servers.", c.Locks.UnjudgedKey)
	return r
}

// notesOnRuns says how the runs were made, and where their number or length doesn't fit the code.
func notesOnRuns(c *Coverage) (r prose.Remarks) {
	r.AddIf(len(c.Registries) > 0, "Each program also had its own copy of the package variables of %s, "+
		"so that their registrations did not collide.", prose.Some(c.Registries))
	r.AddIf(c.Mismatched > 0, "%d more scenarios were not checked, because they were generated for other TTLs "+
		"than the code's: set the space's TTL.", c.Mismatched)
	r.AddIf(c.Undecided() && !c.isFixed, "%d scenarios are too few to tell whether the test is conclusive: run at least %d.",
		c.Runs, EnoughRuns)
	r.AddIf(c.Excused > 0, "In %d scenarios, servers lost their fencing tokens, and stale writes were excused.",
		c.Excused)
	r.AddIf(c.Short > 0 && c.mayLock(), "%d scenarios were shorter than the TTL of a key. If that is a lock, set the space's TTL.",
		c.Short)
	r.AddIf(c.Locks.LongKey != "",
		"The key %s, and the runs were stretched to that. If the lease is shorter, set the space's TTL.", c.Locks.LongKey)
	return r
}

// notesOnLeases says what has never happened to the leases, or suspiciously often.
func notesOnLeases(c *Coverage) (r prose.Remarks) {
	const waitIsNormalInOneOf = 15 // runs: a fault near the end of a run can keep a client of correct code waiting
	r.AddIf(waitIsNormalInOneOf*c.Waited > c.Runs,
		"In %d scenarios a client still waited for a lock at the end: is there a deadlock?", c.Waited)
	r.AddIf(c.lacksContention(), "No two clients wanted the same lock.")
	r.AddIf(c.reachesNoDeadline(), "In the random scenarios no lease of p.Holds reached its deadline, so they do not show "+
		"that a holder stops in time. Package simlock tests that.")
	keptAllLocks := c.Grants > 0 && c.Expired == 0 && !c.Locks.UsesHolds
	r.AddIf(keptAllLocks && !c.onlySections() && leastCompleteMargin(c.Plan) == nil,
		"No lock was lost: let the work take longer.")
	r.AddIf(c.Grants > 0 && c.Code && !c.Marks.HasMarks(), "The code wrote to no p.Resource and entered no p.Critical, "+
		"so only the test's own checks can notice two clients that work at the same time.")
	return r
}
