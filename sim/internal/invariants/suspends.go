package invariants

import (
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// LateWork is a critical section that a machine has begun or continued after a suspend, beside the next holder. Only that suspend
// excuses the overlap. One history cannot show whether the code would have done the same after a pause, so the judge decides.
type LateWork struct {
	Section   *Lease
	Suspend   scenario.Fault
	Violation Violation // what the overlap is without the excuse
}

// WasOpen reports whether the machine was suspended inside the section.
func (w LateWork) WasOpen() bool { return w.Section.Granted <= int64(w.Suspend.At) }

// LateWorkOf returns the late work of a run, in the order of the overlaps.
func LateWorkOf(v *Verdict) []LateWork { return v.lateWork }

// noteLateWork looks at two sections whose overlap is excused.
func noteLateWork(c *Checker, cr crowd) {
	both := [2]*Lease(cr.sections)
	late := both[1]
	for _, f := range c.sc.Faults {
		for i, s := range both {
			work, other := LateWork{Section: s, Suspend: f}, both[1-i]
			if f.Kind == fault.Suspend && f.On == s.Client && isLate(c, work) && isOnlyExcuse(c, f, s, other, late.Granted) {
				work.Violation = crowdViolation(c, cr, late.Granted)
				c.lateWork = append(c.lateWork, work)
			}
		}
	}
}

// isLate spares a section that begins in the first quarter of a TTL after the suspend, because a watchdog may still be about
// to look at its clock. An open section gets half a TTL, because it may also have to finish one step of its work.
func isLate(c *Checker, w LateWork) bool {
	wakes, ttl := w.Suspend.End(), c.pauses.longestTTL(w.Section)
	if w.WasOpen() {
		return w.Section.TrustEnds > wakes+ttl/2
	}
	return w.Section.Granted > wakes+ttl/4
}

// isOnlyExcuse reports whether no pause but a suspend of the first section's machine lets two sections overlap at an instant.
// The other machine may have been suspended at the same instant, which is an excuse of its own.
func isOnlyExcuse(c *Checker, suspend scenario.Fault, s, other *Lease, at int64) bool {
	isSuspend := func(excused node.Interval) bool { return excused.From == int64(suspend.At) }
	own := slices.DeleteFunc(c.pauses.times([2]*Lease{s, s}), isSuspend)
	return !own.Contains(at) && !c.pauses.times([2]*Lease{other, other}).Contains(at)
}
