package judge

import (
	"errors"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/goruntime/fullmode"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/scenario"
)

// In basic simulation, package time shows true time, while p.Clock and p.WallClock show the date of their machine. So
// correct code can fail if it compares the two, as in time.Since(p.Clock().Now()), which is the machine's offset there
// and 0 in production. This file keeps such code from being blamed.
//
// No history shows that comparison, so an experiment finds it. Two runs give every machine the same clocks, while package
// time is a week behind them in one run, and a week ahead in the other. Code that does not mix them does the same in both.

// ErrMixedClocks is the failure of a test whose code mixes clocks.
var ErrMixedClocks = errors.New("the code needs full simulation, because it compares package time with the clock of its " +
	"machine, as by giving a time of p.Clock() to time.Since or context.WithDeadline. In basic simulation the two " +
	"differ, so even correct code can fail. Add this to a test file: " + fullmode.Import)

// mostClockExperiments limits the cost for a judge that meets many failures, as in a sweep.
const mostClockExperiments = 5

// blameMixedClocks lets a run fail by ErrMixedClocks in place of its own failure, if its code mixes clocks.
func (t trial) blameMixedClocks(o *outcome.Outcome) {
	mayBeDue := o.Notes.ReadsWall && o.Is(outcome.OfTiming)
	if !mayBeDue || t.clockExperiments == mostClockExperiments {
		return
	}
	if !t.mixesClocks(o.Scenario) {
		t.clockExperiments++
		return
	}
	o.Failure = outcome.Failure{Kind: outcome.Misused, Err: ErrMixedClocks}
	o.Blamed.Violations = nil
}

// RepeatsFailure informs the judge that it runs code for which another judge has found a failure. Unless that failure is
// ErrMixedClocks, the experiment has cleared the code, and would only triple the cost of each failing run.
func (j Judge) RepeatsFailure(o *outcome.Outcome) {
	if !errors.Is(o.Err, ErrMixedClocks) {
		j.clockExperiments = mostClockExperiments
	}
}

// MixesClocks reports whether what the code does in a scenario depends on the difference between package time and the
// clock of its machine.
func (j Judge) MixesClocks(sc scenario.Scenario) bool { return trial{Judge: j}.mixesClocks(sc) }

func (t trial) mixesClocks(sc scenario.Scenario) bool {
	if runtimehook.Enabled() {
		return false
	}
	t = t.aside()
	behind, ahead := withPackageTimeAhead(sc, -week), withPackageTimeAhead(sc, week)
	first, _ := t.simulate(behind)
	if first.History == nil || !first.Notes.ReadsWall {
		return false
	}
	course := courseOf(first)
	second, _ := t.simulate(ahead)
	if second.History == nil || slices.Equal(course, courseOf(second)) {
		return false
	}
	third, _ := t.simulate(behind) // runs may also differ by chance, as with math/rand
	return third.History != nil && slices.Equal(course, courseOf(third)) && !t.IsInterrupted()
}

// week is longer than nearly any offset of a clock, and moves no daily or weekly schedule.
const week = 7 * 24 * time.Hour

// withPackageTimeAhead returns a scenario in which all machines show a date that is a week later, and package time is ahead
// of that by some time. Neither moves back, because no run can begin before the usual date.
func withPackageTimeAhead(sc scenario.Scenario, by time.Duration) scenario.Scenario {
	sc = sc.Clone()
	sc.Date = time.Unix(0, arith.Epoch(sc.Date)).UTC().Add(week + by)
	for _, c := range machine.Clocks(&sc) {
		c.Offset -= clock.Duration(by)
	}
	return sc
}

// A move is an event without its data, in which code may store a date of package time without any harm.
type move struct {
	kind     history.EventKind
	client   int16
	at       int64
	validity time.Duration // of a lease with a deadline; the deadline itself has the offset of a wall clock
}

// courseOf returns what has happened in a run.
func courseOf(o *outcome.Outcome) (course []move) {
	for _, e := range o.History.All {
		m := move{kind: e.Kind, client: e.Client, at: e.At}
		isGrant := e.Kind == history.Granted || e.Kind == history.Extended
		if isGrant && event.Deadline(&e) != scenario.Never {
			m.validity = event.Validity(&e)
		}
		course = append(course, m)
	}
	return course
}
