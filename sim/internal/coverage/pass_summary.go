package coverage

import (
	"fmt"
	"strings"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history/event"
)

// This file writes the summary of a test that has passed. A pass is only as good as its runs, so the summary says what
// happened in them, and what did not. Under -v it has a few rows:
//
//	100 scenarios passed (drawn by rapid); -driftlock.v prints the details
//	Held:      only the lock was checked: no lock had two holders
//	Tried:     137 grants (114 reached their deadline)
//	Clocks:    up to 1% fast or slow; package time drifts only in simtest/full
//	Next:      mark the work that the lock protects, with p.Critical or p.Resource
//
// -driftlock.v prints the same rows in full, and adds others, such as:
//
//	Covered:   270 critical sections, 312 writes, 4 refused stale writes
//	Not tried: restarts, shutdowns and recovery after faults (sim.Service)

// Brief says what has held, the least drift margin, how much was tried, and the one thing that would add most to this test.
func (c *Coverage) Brief(source string) string {
	margins, next := newMarginRow(c).lines(), nextSteps(c)
	if len(margins) > 1 {
		margins = prose.Remarks{margins[0] + ". Not all work was measured in full: see -driftlock.v"}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s passed (%s); -driftlock.v prints the details\n", passedRuns(c), source)
	newHeldRow(c).line().Write(&b, "Held:")
	tolerated(c.Overlaps, c.LockBroke).Write(&b, "Excused:")
	c.Recovery.summary(&c.Setup).Write(&b, "Recovery:")
	margins.Write(&b, "Margin:")
	triedRow(c).Write(&b, "Tried:")
	c.clocksRow().Write(&b, "Clocks:")
	c.Timers.movedDate().Write(&b, "Date:")
	next[:min(len(next), 1)].Write(&b, "Next:")
	return strings.TrimSuffix(b.String(), "\n")
}

// Summary returns what the scenarios covered, and what they did not. It leaves out the warnings.
func (c *Coverage) Summary(source string) string {
	accepted := c.KnownFailures.summary(c.Known)
	for _, w := range c.allWarnings() {
		accepted.AddIf(c.allows(w), "%s [%s]", w.Text, w.Allowance())
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s passed (%s)\n", passedRuns(c), source)
	newHeldRow(c).line().Write(&b, "Held:")
	append(tolerated(c.Overlaps, c.LockBroke), c.FailedRuns.summary()...).Write(&b, "Excused:")
	accepted.Write(&b, "Accepted:")
	c.Recovery.summary(&c.Setup).Write(&b, "Recovery:")
	newMarginRow(c).lines().Write(&b, "Margin:")
	newWorkTable(c).summary().Write(&b, "Work:")
	if c.mayLock() {
		c.Control.summary(c.Reach.UsedStore).Write(&b, "Control:")
	}
	triedRow(c).Write(&b, "Tried:")
	c.clocksRow().Write(&b, "Clocks:")
	c.Timers.movedDate().Write(&b, "Date:")
	coveredRow(c).Write(&b, "Covered:")
	inputsRow(c.Plan, &c.Repeat).Write(&b, "Inputs:")
	c.Sometimes.summary(c.Runs+c.Aimed).Write(&b, "Sometimes:")
	newNotTriedRow(c).lines().Write(&b, "Not tried:")
	nextSteps(c).Write(&b, "Next:")
	passNotes(c).Write(&b, "Note:")
	return strings.TrimSuffix(b.String(), "\n")
}

// passedRuns returns the subject of a summary's first line.
func passedRuns(c *Coverage) string {
	if c.onlyScenario != nil && c.Runs > 1 {
		return fmt.Sprintf("%d runs of one scenario", c.Runs)
	}
	return counted(c.Runs, "scenario")
}

// Extent returns what a search with failures has tried, and what it has not.
func (c *Coverage) Extent(source string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "in all, %d random scenarios passed and %d failed (%s)\n", c.Runs, c.Failed, source)
	aimedCounts(c).line().Write(&b, "Covered:")
	left := skippedRuns(c)
	if c.Limits.Stopped {
		left = prose.Remarks{"the rest of the search, in each process that had a failure after which it can't go on"}
	}
	left.Write(&b, "Not tried:")
	b.WriteString(c.Cuts().String())
	return strings.TrimSuffix(b.String(), "\n")
}

// skippedRuns is what the search has left out of its own plan.
func skippedRuns(c *Coverage) (r prose.Remarks) {
	r = skippedFaults(c.Plan)
	r.AddIf(c.LacksRivalReruns, "a competing client in each further run in which work outlasted a key")
	r.AddIf(c.Undrawn > 0, "%d of %d random scenarios, for lack of time", c.Undrawn, c.Undrawn+c.Runs+c.Mismatched+c.Failed)
	return r
}

// tolerated counts what has gone wrong without failing a run, so that FailedRuns lacks it.
func tolerated(overlaps event.ExcusedOverlaps, runsWithBrokenLock int) prose.Remarks {
	r := Overlaps(overlaps)
	r.AddIf(runsWithBrokenLock > 0, "the lock itself broke in %s, under faults that no lock tolerates (simtest.LockMayBreak)",
		counted(runsWithBrokenLock, "run"))
	return r
}

// Overlaps says how many overlaps of critical sections were excused, and why.
func Overlaps(n event.ExcusedOverlaps) (r prose.Remarks) {
	r.AddIf(n.Paused > 0, "%s after a holder's pause (see simtest.ForCorrectness)", counted(n.Paused, "overlap"))
	r.AddIf(n.AfterEnd > 0, "%s of critical sections after the end of a run, when nothing renews a lock",
		counted(n.AfterEnd, "overlap"))
	return r
}
