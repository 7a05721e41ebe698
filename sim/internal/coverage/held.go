package coverage

import (
	"strings"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/run/rules"
)

// This file writes the row of a summary that says which checks have passed:
//
//	Held:      "done in time", checked in 68 of 100 runs; no lock had two holders

// A heldRow names only the checks that some run has reached, so that a pass never claims more than it has shown. Each flag
// is true if it was in some run.
type heldRow struct {
	assertions prose.Remarks // a clause for each p.Assert

	hasSections    bool // the code has entered p.Critical
	sharesSections bool // a section may have several holders
	excusesPauses  bool // a machine was paused, and the test tolerates the overlaps that this causes

	hasLeases   bool   // a client has held a lock that the simulator knows
	lockBroke   bool   // simtest.LockMayBreak has let a lock break
	lockClause  string // what was checked about those leases
	hasPromises bool   // voters have granted a lease with p.Promises

	hasWrites  bool // to a p.Resource
	lostTokens bool // a stale write was excused, because servers lost their fencing tokens

	modelReads        int  // reads that were compared with a model
	hasEventually     bool // the test calls p.Eventually
	refusedLateQuorum bool // a fixed scenario has made the lock refuse a grant, as it should
	hasAccepted       bool // a failure has occurred that the test accepts
}

func newHeldRow(c *Coverage) heldRow {
	allRuns := c.Runs + c.Aimed
	return heldRow{
		assertions:  c.Assertions.summary(c.Known, allRuns),
		hasSections: c.Marks.Sections > 0, sharesSections: c.Marks.SharesSections,
		excusesPauses: !c.Marks.Correctness && c.Unpaused < allRuns,
		hasLeases:     c.Grants > 0, lockBroke: c.LockBroke > 0, lockClause: lockClause(c),
		hasPromises: len(c.Locks.Promised) > 0, hasWrites: c.Marks.Writes > 0, lostTokens: c.Excused > 0,
		modelReads: c.Models.Model.Sum().Judged, hasEventually: len(c.Assertions.Checks) > 0,
		refusedLateQuorum: c.Acquires.IsRightlyRefused, hasAccepted: len(c.KnownFailures.Accepted) > 0,
	}
}

func (h heldRow) line() prose.Remarks {
	r := h.assertions
	switch {
	case h.hasSections:
		r.AddIf(true, "critical sections did not overlap%s%s",
			prose.If(h.sharesSections, " beyond their limits"), prose.If(h.excusesPauses, ", unless a holder was paused"))
	case h.hasLeases && !h.lockBroke:
		r.AddIf(true, "%s", h.lockClause)
	}
	r.AddIf(h.hasPromises, "no holder outlasted the promises of its voters")
	r.AddIf(h.hasWrites && h.hasLeases, "no write was stale or lost%s",
		prose.If(h.lostTokens, ", unless servers had lost their fencing tokens"))
	r.AddIf(h.hasWrites && !h.hasLeases, "no update was lost")
	r.AddIf(h.modelReads > 0, "%d reads matched the model", h.modelReads)
	r.AddIf(h.hasEventually, "the checks of p.Eventually passed")
	r.AddIf(!h.hasLeases && h.refusedLateQuorum, "the lock refused a quorum that came too late")
	r.AddIf(len(r) == 0, "the code did not panic or fail a check of the test")
	r.AddIf(h.hasAccepted, "except for the failures that the test accepts")
	return prose.Remarks{strings.Join(r, "; ")}
}

// lockClause says what was checked about the leases, in a test that has some and marks no critical section.
func lockClause(c *Coverage) string {
	prefix := prose.If(c.checksOnlyLock(), onlyLock+": ")
	// The leases of a key that is named with LockKeys are the times in which the servers have it, so they cannot overlap.
	if onlyNamedKeys := !c.UsesLock && !c.Locks.UsesHolds; onlyNamedKeys {
		if c.Locks.ReapedKey != "" {
			return prefix + "no client renewed another's lock key, or deleted one that had a TTL"
		}
		return prefix + "no client deleted or renewed another's lock key"
	}
	known := prose.If(c.Locks.UnjudgedKey != "", " that the simulator knows")
	proviso := prose.If(len(c.warningsNamed(rules.UnjudgedClock)) > 0, ", if its own clock kept time")
	return prefix + "no lock" + known + " had two holders" + proviso
}
