package coverage

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/run/rules"
)

// With the option simtest.MinMargin, a test requires a drift margin of all its marked work. This file fails the test if a
// margin is smaller, or if the search could not measure it:
//
//	simtest.MinMargin(50ms) asks for the drift margin of all marked work, but it was not measured for "export": …

var marginAnalyzer = analyzer{warnings: func(c *Coverage) Warnings { return newMinMarginCheck(c).warnings() }}

// A minMarginCheck has all that this failure and its warnings depend on.
type minMarginCheck struct {
	required *clock.Duration                // nil without the option
	plan     *searchplan.Plan               // has an entry for each measurement
	explain  func(*searchplan.Entry) string // says why a measurement has failed, and what to do about that

	writesInFake bool   // the code calls a fake, and writes to a p.Resource
	isInSuite    bool   // a suite, such as simlock.Test, has passed the option, so no message names it
	suiteAdvice  string // if set, it replaces each failure in a suite
}

func newMinMarginCheck(c *Coverage) minMarginCheck {
	return minMarginCheck{
		required: c.MinMargin, plan: c.Plan, explain: newMarginExplainer(c).explain,
		writesInFake: c.Traffic.FakeCalls > 0 && c.Marks.Writes > 0, isInSuite: c.IsInSuite, suiteAdvice: c.LeaseAdvice,
	}
}

// MarginError returns an error if the test requires a margin that was not shown.
func (c *Coverage) MarginError() error { return newMinMarginCheck(c).err() }

// ErrNoLease is ErrNoWork for a suite.
var ErrNoLease = errors.New("the drift margin was not measured: in runs without faults, no client gets a valid lease")

func (c minMarginCheck) err() error {
	if c.required == nil {
		return nil
	}
	required, least := time.Duration(*c.required), c.leastGap()
	isTooSmall := least != nil && least.Rounded() < required
	failures := c.failures(func(e *searchplan.Entry) bool { return !isLimitOfSearch(e) })
	if least != nil && !isTooSmall && len(failures) == 0 {
		return nil
	}

	if c.isInSuite {
		switch {
		case c.suiteAdvice != "":
			return errors.New(c.suiteAdvice)
		case isTooSmall:
			advice := allowanceAdvice(c.plan, least, *c.required)
			return fmt.Errorf("the drift margin is %s: %s", marginText(c.plan, least), advice)
		case len(failures) > 0:
			return errors.New("the drift margin was not measured " + failures[0])
		}
		return ErrNoLease
	}

	option, why := fmt.Sprintf("simtest.MinMargin(%v)", required), unmarked
	switch {
	case isTooSmall:
		return fmt.Errorf("the drift margin is %s. simtest.MinMargin asks for %v: %s. simtest.Margins gives the scenario",
			marginText(c.plan, least), required, allowanceAdvice(c.plan, least, *c.required))
	case len(failures) > 0:
		return fmt.Errorf("%s asks for the drift margin of all marked work, but it was not measured %s", option, failures[0])
	case c.writesInFake:
		why = "a write inside sim.Call has no margin, so also mark the work with p.Critical"
	}
	return errors.New(option + " asks for a drift margin, but it was not measured: " + why)
}

// leastGap returns the least margin, or nil. The gap of a failed measurement counts too if the margin can't exceed it: a
// late rival only adds to a gap, and further runs could only find a smaller one.
func (c minMarginCheck) leastGap() *searchplan.Margin {
	withGap := searchplan.Plan{Entries: c.plan.Where(func(e *searchplan.Entry) bool {
		hasLateRival := e.Reason == searchplan.OnSchedule || e.Reason == searchplan.Diverted
		return e.State == searchplan.Measured || hasLateRival || e.Reason == searchplan.OutOfRuns
	})}
	return withGap.Least(searchplan.Measured, searchplan.Skipped)
}

// failures describes the failed measurements that match, each as `for "export": the search ran out of time`.
func (c minMarginCheck) failures(matches func(*searchplan.Entry) bool) []string {
	entries := slices.DeleteFunc(c.plan.Unmeasured(), func(e *searchplan.Entry) bool { return !matches(e) })
	return distinct(entries, func(e *searchplan.Entry) string {
		return fmt.Sprintf("for %q%s: %s", e.Name, afterRenewal(e), c.explain(e))
	})
}

// isLimitOfSearch reports whether the code is not to blame for a failed measurement, so that the test gets only a warning.
func isLimitOfSearch(e *searchplan.Entry) bool {
	return e.IsVariant || e.Reason == searchplan.OnSchedule
}

// warnings are about a measurement that was asked for, or cut short.
func (c minMarginCheck) warnings() (w Warnings) {
	// Work whose rival is diverted has an upper bound, and MinMargin has checked that.
	isUnchecked := func(e *searchplan.Entry) bool { return isLimitOfSearch(e) && e.Reason != searchplan.Diverted }
	for _, text := range c.failures(isUnchecked) {
		w.AddIf(c.required != nil, rules.UnmeasuredWork, "simtest.MinMargin was not checked %s.", text)
	}
	for _, text := range c.failures(isLeftToLongerSearch) {
		text = "The drift margin was not measured " + text + "."
		w = append(w, Warning{Name: rules.UnmeasuredWork, Text: text, ByChance: true})
	}
	return w
}
