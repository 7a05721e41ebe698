package coverage

import (
	"fmt"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/check/outcome"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/run/rules"
)

// warnOfExcusedSuspend warns a test that has asked for suspends, if a run has passed only because one was excused.
//
// A lease on Go's monotonic clock goes on after a suspend, beside the next holder. But so does correct code that has checked
// its lease just before, and critical sections do not show the difference. A stated deadline does, so code that has told
// the simulator of its lease, with p.Holds or with a token, needs no warning.
func (c *Coverage) warnOfExcusedSuspend(t Test, o *outcome.Outcome) {
	section, sp := o.Verdict.Unchecked().SuspendedSection, t.anySpace()
	if section == "" || sp == nil || !sp.Asks(fault.Suspend) || t.Config.Suite.IsSet {
		return
	}
	if o.UsesHolds() || o.Has(history.Wanted) {
		return
	}
	text := fmt.Sprintf("Two holders were in the critical section %q at once after a suspend. That was excused, because "+
		"p.Critical cannot tell whether the code still trusted its lease. So a lease on Go's monotonic clock, which stops "+
		"in a suspend, passes too. To check that, tell p.Holds the deadline with which the code compares its clock, "+
		"and call p.Drops when it stops. If the code also compares dates, which go on in a suspend, pass deadline.Round(0). "+
		`A date is wrong after a clock step, so then add Without("step") and Without("freeze") to the space.`, section)
	c.Warn(Warning{Name: rules.ExcusedOverlap, About: fault.Suspend, Text: text, ByChance: true})
}
