package coverage

import "driftlock/sim/internal/base/prose"

// This file writes the row "Note" of a full summary. A note says how a test could show more, and never fails it. For
// code that takes p.Lock() and only sleeps, the row is:
//
//	Note:      Without p.Critical or p.Resource, only your checks see an overlap.

func passNotes(c *Coverage) (r prose.Remarks) {
	if c.IsInSuite { // its user has written neither the space nor the workload, which the notes are about
		return nil
	}
	return append(notesOnUnknownLocks(c), notesOnRuns(c)...)
}

// notesOnUnknownLocks says what could not be checked, because the simulator doesn't know the code's lock or its work.
func notesOnUnknownLocks(c *Coverage) (r prose.Remarks) {
	usesOnlyRedis, isMarked := c.Grants == 0 && c.Traffic.Commands > 0, c.Marks.HasMarks()
	r.AddIf(usesOnlyRedis && !isMarked && c.mayLock(),
		"No lock is known, so only the test's own checks were made. See simtest.LockKeys and p.Critical.")
	r.AddIf(usesOnlyRedis && isMarked,
		"No lock is known, so only the marked work was checked, and not who owns a key. See simtest.LockKeys.")
	r.AddIf(c.Locks.UnjudgedKey != "" && !isMarked, "The redlock on %q was not checked, because your code has built it. "+
		"Mark its work with p.Critical. Or use p.Witness(lock) in its place, if it uses all servers.", c.Locks.UnjudgedKey)
	r.AddIf(c.Grants > 0 && c.Code && !isMarked, "Without p.Critical or p.Resource, only your checks see an overlap.")
	return r
}

// notesOnRuns says how the runs were made, where their length doesn't fit the code, and what has happened suspiciously often.
func notesOnRuns(c *Coverage) (r prose.Remarks) {
	const waitIsNormalInOneOf = 15 // runs: a fault near the end of a run can keep a client of correct code waiting
	r.AddIf(len(c.Registries) > 0, "Each program also had its own copy of the package variables of %s, "+
		"so that their registrations did not collide.", prose.Some(c.Registries))
	r.AddIf(c.Mismatched > 0, "%d more scenarios were not checked, because they were generated for other TTLs "+
		"than the code's: set the space's TTL.", c.Mismatched)
	r.AddIf(c.Excused > 0, "In %d scenarios, servers lost their fencing tokens, and stale writes were excused.",
		c.Excused)
	r.AddIf(c.Short > 0 && c.mayLock(), "%d scenarios were shorter than the TTL of a key. If that is a lock, set the space's TTL.",
		c.Short)
	r.AddIf(c.Locks.LongKey != "",
		"The key %s, and the runs were stretched to that. If the lease is shorter, set the space's TTL.", c.Locks.LongKey)
	r.AddIf(waitIsNormalInOneOf*c.Waited > c.Runs,
		"In %d scenarios a client still waited for a lock at the end: is there a deadlock?", c.Waited)
	return r
}
