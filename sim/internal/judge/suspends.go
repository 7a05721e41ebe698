package judge

import (
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// A machine's monotonic clock stands still while it is suspended. Code that times its lease on that clock goes on working
// after it wakes, although the lease is long over. Take a TTL of 10s, and a holder that begins a critical section every
// second:
//
//	 2s  c1 is suspended
//	10s  its key expires, and c2 gets the lock
//	22s  c1 wakes. Its clock reads 2s, so it begins sections for almost 8s more
//
// The verdict excuses those overlaps, as it does after a pause. Correct code may have them too, if it checks its lease
// once for several sections. So this file repeats the run with a pause in place of the suspend. If c1 then sees that its
// lease is over, and does less work, the suspend has fooled its clock, and the overlap counts.

// blameLateWork fails a run for work that the code does after a suspend, but not after a pause of the same length. The
// first section that the code begins is never blamed, because the suspend may have come just after the check of the
// lease.
func (t trial) blameLateWork(o *outcome.Outcome, end ending) {
	if o.Failed() || hasProbes(&o.Scenario) {
		return
	}
	paused := map[int]*outcome.Outcome{} // by the number of the suspend
	for _, late := range invariants.LateWorkOf(&o.Verdict) {
		isSuspend := func(f scenario.Fault) bool {
			return f.Kind == fault.Suspend && f.On == late.Suspend.On && f.At == late.Suspend.At
		}
		n := slices.IndexFunc(o.Scenario.Faults, isSuspend)
		if n < 0 || !late.WasOpen() && sectionsBegun(o, late, late.Section.Granted) <= 1 {
			continue
		}
		if paused[n] == nil {
			sc := o.Scenario.Clone()
			sc.Faults[n].Kind = fault.Pause
			paused[n] = t.aside().run(sc)
		}
		if !paused[n].Failed() && worksLess(paused[n], o, late) {
			o.Verdict.Violations = append(slices.Clip(o.Verdict.Violations), late.Violation)
			o.Blamed = t.finished(o, end).blamed()
			o.Failure = failureByViolation(o)
			return
		}
	}
}

// worksLess reports whether the run with a pause does without the late work of the run with the suspend.
func worksLess(paused, suspended *outcome.Outcome, late invariants.LateWork) bool {
	ttl := int64(suspended.Scenario.Lock.TTL)
	if !late.WasOpen() {
		// Timers fire earlier after a pause than after a suspend, so that run gets a TTL more for its sections.
		return sectionsBegun(paused, late, late.Section.Granted+ttl) < sectionsBegun(suspended, late, late.Section.Granted)
	}
	for _, s := range invariants.Sections(&paused.Verdict) {
		if s.Client == late.Section.Client && s.Key == late.Section.Key && s.Granted == late.Section.Granted {
			return s.TrustEnds < late.Section.TrustEnds-ttl/2
		}
	}
	return false
}

// sectionsBegun counts the sections like a late one that its machine has begun in a run, from its waking until some time.
func sectionsBegun(o *outcome.Outcome, late invariants.LateWork, until int64) (n int) {
	for _, s := range invariants.Sections(&o.Verdict) {
		isAlike := s.Client == late.Section.Client && s.Key == late.Section.Key
		if isAlike && late.Suspend.End() <= s.Granted && s.Granted <= until {
			n++
		}
	}
	return n
}
