package coverage

import (
	"slices"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome/target"
)

// A pass shows that a lock protects some work only if the test would have noticed a broken lock. Two experiments show that.
// The negative control takes the lock away, and expects the test to fail. The measurement of the drift margin cuts the holder
// off, and times the gap until a rival starts. This file gives each piece of marked work a row with the results of both:
//
//	Work:    "export": reached in 98 runs; noticed by the control; margin 100ms or less
//
// The search may measure one piece of work several times, such as before and after a renewal. The row shows the worst of
// those measurements. work_warnings.go warns of what a row lacks.

// A workTable has a row for each piece of marked work in the search plan.
type workTable struct {
	rows []workRow

	// hasFencedWrites says that a resource has refused a write for its old fencing token, and the code has no critical section.
	// Writes inside a fake have no row, so this may be the only sign of such work.
	hasFencedWrites bool
}

// A workRow is all that a pass knows about one piece of work. Names that differ only in a number share a row.
type workRow struct {
	name string // such as "job-*"
	line string // of the code that marks the work, or ""
	runs int    // that have reached the work

	needsControl       bool // the negative control has run, and should have made two clients do this work at once
	isNoticed          bool // the test would fail if the lease of this work were taken away
	hasAcceptedOverlap bool // two clients have done it at once, and the test accepts that

	measurements []*searchplan.Entry
	margin       marginState       // what the worst measurement shows
	worst        *searchplan.Entry // that measurement; nil if all of the work has fencing tokens

	showsLock       bool // the runs have seen the lock protect this work, so it needs no negative control
	warnsOfNoMargin bool // the work gets the warning no-margin
}

func newWorkTable(c *Coverage) workTable {
	hasRefusedWrite, hasControlRun := c.Refused > 0, c.Control.Controls > 0
	table := workTable{hasFencedWrites: hasRefusedWrite && c.Marks.Sections == 0}
	all := measurementsOf(c.Plan)
	patternOf := func(e *searchplan.Entry) string { return target.NamePattern(e.Name) }
	for _, name := range distinct(all, patternOf) {
		facts := c.MarkedWork.Work[name]
		row := workRow{
			name: name, line: facts.Line, runs: facts.Runs,
			isNoticed: facts.IsNoticed, hasAcceptedOverlap: facts.HasAcceptedOverlap,
			measurements: slices.DeleteFunc(slices.Clone(all), func(e *searchplan.Entry) bool { return patternOf(e) != name }),
		}
		row.needsControl = hasControlRun && row.runs > 0 && slices.ContainsFunc(row.measurements, isTargetOfControl)

		hasFacts := facts.Runs > 0 // some stored records have none
		if hasFacts && !facts.IsUnfenced {
			row.margin, row.showsLock = isFenced, hasRefusedWrite
		} else {
			row.addMargin(c.IsFaultFree)
		}
		table.rows = append(table.rows, row)
	}
	return table
}

// isTargetOfControl reports whether the negative control is expected to reach some work. It isn't if the work is a mere
// variant of other work, or if only a random scenario has shown it.
func isTargetOfControl(e *searchplan.Entry) bool { return !e.IsVariant && !e.CameLate }

// addMargin fills in what the measurements show about work that has no fencing tokens.
func (r *workRow) addMargin(isSpaceFaultFree bool) {
	r.margin, r.worst = worstOf(r.measurements)
	if r.margin != isUnmeasured {
		// To get a figure, the search has seen a lease keep a rival from the work, and let it in later.
		r.showsLock = r.margin.hasFigure() || r.margin == isBrief
		return
	}
	r.showsLock = isLeftToLongerSearch(r.worst) // such work gets the benefit of the doubt

	reason := r.worst.Reason
	hasOtherWarning := reason == searchplan.OutOfTime || reason == searchplan.BeyondSize
	isRuledOutBySpace := isSpaceFaultFree || reason == searchplan.NoOutage || reason == searchplan.NoPause
	r.warnsOfNoMargin = !hasOtherWarning && !isRuledOutBySpace
}

// showsEachLock reports whether there is marked work, and the runs have seen a lock protect all of it.
func (t workTable) showsEachLock() bool {
	hasWork := len(t.rows) > 0 || t.hasFencedWrites
	return hasWork && !slices.ContainsFunc(t.rows, func(r workRow) bool { return !r.showsLock })
}

// warnsOfEachMissingMargin reports whether there is work, and each piece has shown its lock or gets the warning no-margin.
func (t workTable) warnsOfEachMissingMargin() bool {
	return len(t.rows) > 0 && !slices.ContainsFunc(t.rows, func(r workRow) bool { return !r.showsLock && !r.warnsOfNoMargin })
}

// summary has a line for each row.
func (t workTable) summary() (lines prose.Remarks) {
	const shown = 20 // names may be drawn, so there can be hundreds
	rows := t.rows
	for _, r := range rows[:min(len(rows), shown)] {
		control := "not noticed by the control"
		if r.isNoticed {
			control = "noticed by the control"
		} else if !r.needsControl {
			control = "no control"
		}
		lines.AddIf(r.runs > 0, "%q: reached in %d runs; %s; %s", r.name, r.runs, control, r.marginColumn())
	}
	lines.AddIf(len(rows) > shown, "and %d more", len(rows)-shown)
	return lines
}

func (r *workRow) marginColumn() string {
	switch {
	case r.margin == isFenced:
		return "it has fencing tokens, and needs no margin"
	case r.margin == neverExpires:
		return "its lock does not expire, and needs no margin"
	case r.margin == isBrief:
		return "it stops early, and needs no margin"
	case r.margin == lacksDeadline:
		return "no deadline"
	case r.margin == hasNoRival, r.margin == isUnmeasured, r.worst.Margin == nil:
		return "no margin"
	case r.margin == hasMargin && r.worst.Reason == searchplan.OutOfRuns:
		return "margin not measured"
	}
	return "margin " + figure(r.worst.Margin)
}
