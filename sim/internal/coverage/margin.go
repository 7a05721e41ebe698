package coverage

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"driftlock/clock"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome/target"
)

// The drift margin is the time between the moment when a holder stops and the moment when a rival can start. The search
// measures it for each piece of marked work: once after the grant of its lease, and once after each distinct renewal. Any
// of those measurements can fail. This file writes the row "Margin" of a summary from them:
//
//	Margin:  905ms or less for "mail" if the holder's clock runs 0.502 % slow and the others 0.502 % fast
//	         not measured for "export": no other client got in while the holder was cut off
//
// Work is complete if each of its measurements has given a margin. All complete work shares one line, which has the least
// margin. Any other work gets lines of its own, which say what is missing.

// A marginRow writes that row.
type marginRow struct {
	plan *searchplan.Plan // has an entry for each measurement; nil if the test made no search

	hasUnmarkedLock bool // a service seems to take a lock, but marks no work that the search could measure

	explain func(*searchplan.Entry) string  // says why a measurement has failed, and what to do about that
	caveats func(*searchplan.Margin) string // returns the sentences that say what a margin doesn't cover, or ""
}

func newMarginRow(c *Coverage) marginRow {
	hasMarkedWork := plansWork(c.Plan) || c.Marks.HasMarks()
	return marginRow{
		plan:            c.Plan,
		hasUnmarkedLock: c.Service && c.Plan != nil && c.mayLock() && !hasMarkedWork && !c.IsInSuite,
		explain:         newMarginExplainer(c).explain,
		caveats:         newMarginCaveats(c).of,
	}
}

// A marginLine is a line of the row, with the figure by which it is sorted.
type marginLine struct {
	figure clock.Duration
	text   string
}

// noFigure sorts a line after all those that have a figure.
const noFigure = clock.Duration(math.MaxInt64)

const unmarked = "the code marks no work with p.Critical or p.Resource"

// lines returns the row, with the least figure first.
func (row marginRow) lines() (r prose.Remarks) {
	var lines []marginLine
	if m := leastCompleteMargin(row.plan); m != nil {
		lines = append(lines, marginLine{m.Is, marginText(row.plan, m) + row.caveats(m)})
	}
	for _, work := range distinct(withoutMargin(row.plan), nameOf) {
		lines = append(lines, row.linesOfIncomplete(work)...)
	}
	slices.SortStableFunc(lines, func(a, b marginLine) int { return cmp.Compare(a.figure, b.figure) })
	for _, line := range lines {
		r = append(r, line.text)
	}
	r.AddIf(row.plan.CountedVariants() > 0, "%s", CountedVariants(row.plan))
	r.AddIf(row.hasUnmarkedLock, "not measured: %s", unmarked)
	return r
}

// withoutMargin returns the measurements that make their work incomplete. Most of them have failed. The others ran to their
// end, but found that no deadline stops the holder in time.
func withoutMargin(plan *searchplan.Plan) []*searchplan.Entry {
	withoutDeadline := plan.Where(func(e *searchplan.Entry) bool {
		return e.State == searchplan.Measured && (finishesWithoutDeadline(e) || stateOf(e) == isBrief)
	})
	return append(withoutDeadline, plan.Unmeasured()...)
}

// leastCompleteMargin returns the least margin of all complete work, or nil.
func leastCompleteMargin(plan *searchplan.Plan) *searchplan.Margin {
	incomplete := distinct(withoutMargin(plan), nameOf)
	complete := searchplan.Plan{
		Entries: plan.Where(func(e *searchplan.Entry) bool { return !slices.Contains(incomplete, e.Name) }),
	}
	return complete.Least(searchplan.Measured)
}

// linesOfIncomplete returns the lines for one piece of incomplete work. Its worst measurement decides what they say.
func (row marginRow) linesOfIncomplete(work string) (lines []marginLine) {
	measurements := named(measurementsOf(row.plan), work)
	reasons := distinct(named(withoutMargin(row.plan), work), row.reasonOf)
	switch state, worst := worstOf(measurements); {
	case state == isBrief: // such as 1s of work under a lease of 10s
		return []marginLine{{noFigure, briefWorkText(work, worst.Margin, measurements)}}

	case state == hasMargin && worst.Reason == searchplan.OutOfRuns:
		const format = "not measured for %q%s. The smallest gap so far is %v, and the margin may be less"
		return []marginLine{{worst.Margin.Is, fmt.Sprintf(format, work, reasons[0], worst.Margin.Rounded())}}

	case state.hasFigure() && worst.Margin != nil: // such as a gap that differs from seed to seed
		text := marginText(row.plan, worst.Margin) + ". The measurement is incomplete" + reasons[0]
		return []marginLine{{worst.Margin.Is, text}}
	}
	for _, reason := range reasons {
		lines = append(lines, marginLine{noFigure, fmt.Sprintf("not measured for %q%s", work, reason)})
	}
	return lines
}

// reasonOf returns the end of a line about a measurement without a margin, such as ": the search ran out of time".
func (row marginRow) reasonOf(e *searchplan.Entry) string {
	if e.State == searchplan.Measured {
		return ": " + whyNoMargin[searchplan.NoDeadline]
	}
	return afterRenewal(e) + ": " + row.explain(e)
}

// briefWorkText says what a pass does not show about work that ends so early that only a long pause could make it overlap.
func briefWorkText(work string, worst *searchplan.Margin, measurements []*searchplan.Entry) string {
	for _, e := range measurements { // a later request may leave less, although it renews nothing
		if m := e.Margin; m != nil && 0 < m.NeedsPause && m.NeedsPause < worst.NeedsPause {
			worst = m
		}
	}
	risk := fmt.Sprintf("A pause of %v%s could still make it overlap",
		worst.Round(worst.NeedsPause), prose.If(worst.FromReply, " after a slow reply"))
	if slices.ContainsFunc(measurements, func(e *searchplan.Entry) bool { return e.Margin != nil && e.Margin.GaveUp }) {
		risk = "A pause could still make it overlap. " +
			"The search gave up adding slow replies, so it can't say how long a pause that takes"
	}
	return fmt.Sprintf("none is required for %q, which stops within half of its lease if its holder is cut off. %s: "+
		"simtest.MinMargin(0) requires a deadline", work, risk)
}

// CountedVariants says how many variants of the work have no margin of their own, or returns "". If the code marks "job-1"
// to "job-500", the search measures a few of them, and only counts the rest.
func CountedVariants(plan *searchplan.Plan) string {
	variants := plan.Where(func(e *searchplan.Entry) bool { return e.State == searchplan.Counted && e.Renewal == "" })
	patterns := distinct(variants, func(e *searchplan.Entry) string { return strconv.Quote(target.NamePattern(e.Name)) })
	n := plan.CountedVariants()
	return prose.If(n > 0,
		fmt.Sprintf("further names or inputs of %s that were seen and not measured: %d", prose.Some(patterns), n))
}
