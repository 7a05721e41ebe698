package coverage

import (
	"errors"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/tune/grid"
)

// valueOf returns the margin that the entries of one piece of work show. If they are incomplete, the least gap is still worth
// knowing if it is negative, if it only differs from seed to seed, if it includes all retries of the holder
// or the wait of a rival, or if the measurement has run out of runs.
func valueOf(work string, plan *searchplan.Plan, explain func(*searchplan.Entry) string) grid.Margin {
	value := grid.Margin{Work: work}
	isBounded := true
	for _, e := range plan.Unmeasured() {
		if isBounded {
			value.Reason = explain(e)
		}
		bounded := []searchplan.Reason{
			searchplan.Varies, searchplan.Retries, searchplan.OnSchedule, searchplan.Diverted, searchplan.OutOfRuns,
		}
		isBounded = isBounded && slices.Contains(bounded, e.Reason)
	}
	isByLuck := func(e *searchplan.Entry) bool { return finishesWithoutDeadline(e) && e.Reason != searchplan.Retries }
	if isBounded && slices.ContainsFunc(plan.Entries, isByLuck) {
		value.Reason, isBounded = whyNoMargin[searchplan.NoDeadline], false
	}
	if m := plan.Least(searchplan.Measured, searchplan.Skipped); m != nil && (isBounded || m.Rounded() < 0) {
		value.Value, value.Scenario = new(clock.Duration(m.Rounded())), new(m.In)
		value.AtMost = value.Reason != ""
	}
	return value
}

// ErrNoWork means that there is nothing to measure.
var ErrNoWork = errors.New("in runs without faults, " + unmarked)

// Margins returns the drift margin of each piece of work in the search plan.
func (c *Coverage) Margins() (margins []grid.Margin) {
	all, explain := measurementsOf(c.Plan), newMarginExplainer(c).withAdvice
	for _, name := range distinct(all, nameOf) {
		margins = append(margins, valueOf(name, &searchplan.Plan{Entries: named(all, name)}, explain))
	}
	return margins
}

// MeasurementWarnings returns the warnings of a search that has only measured. A negative margin is a result there, and no warning.
func (c *Coverage) MeasurementWarnings(allowed rules.Allowances) Warnings {
	isAllowed := func(w Warning) bool { return allowed.Cover(w.Name, w.About) }
	return slices.DeleteFunc(c.warningsNamed(rules.NoDeadline, rules.NoMargin, rules.UntriedDrift), isAllowed)
}
