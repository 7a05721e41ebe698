package coverage

import (
	"fmt"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/driftfactor"
	"driftlock/sim/scenario"
)

// This file says by how much a lease must end earlier. Each figure closes the gap that was found, with a reserve.

// blamesLateReply reports whether the fix for a negative margin is to count from the request. That is so only if the margin may
// be positive without late replies.
func blamesLateReply(e *searchplan.Entry) bool {
	m := e.Margin
	return m.FromReply && !m.EndsLease && (m.Is+m.ByReplies >= 0 || e.Reason.MayWorkLater())
}

// MarginAdvice returns what to do about a negative margin, or "".
func MarginAdvice(plan *searchplan.Plan, e *searchplan.Entry) string {
	return negativeMarginAdvice(plan, e, ": the drift margin is "+marginText(plan, e.Margin))
}

// negativeMarginAdvice adds a reason to advice that has a figure.
func negativeMarginAdvice(plan *searchplan.Plan, e *searchplan.Entry, reason string) string {
	m := e.Margin
	switch {
	case m.EndsLease:
		return fmt.Sprintf("wait until the work has ended before the %s: "+
			"after that request, another client gets in at once", e.Renewal)
	case blamesLateReply(e):
		return DeadlineAdvice
	case m.Ending.Kind != "":
		return fmt.Sprintf("let the next holder wait at least %v longer when %s, because the last one need not learn that",
			MarginLack(m, 0), ending(m.Ending))
	case e.Reason.MayWorkLater():
		return ""
	}
	return allowanceAdvice(plan, m, 0) + reason
}

// MarginLack returns by how much a margin must grow to reach a wanted one. It adds the precision of the measurement and a
// fiftieth, because a clock that waits may be fast.
func MarginLack(m *searchplan.Margin, wanted clock.Duration) clock.Duration {
	precision := min(3*clock.Duration(time.Millisecond), m.Lease/100)
	lack := wanted - m.Is
	return clock.Duration(arith.RoundUp(int64(lack+lack/50+precision), 2))
}

// DeadlineAdvice is for a holder that no allowance stops in time, also one whose deadline counts from a reply.
const DeadlineAdvice = "end the work at a deadline, a little less than a TTL after the start of the last request that has taken or " +
	"renewed the lease"

// allowanceAdvice says how the smallest gap that was found reaches a wanted margin. Other timing may need more, so each
// figure is a lower bound.
func allowanceAdvice(plan *searchplan.Plan, m *searchplan.Margin, wanted clock.Duration) string {
	lack := MarginLack(m, wanted)
	endless := plan.Where(func(e *searchplan.Entry) bool { return e.Name == m.Work && e.Reason == searchplan.NoDeadline })
	switch {
	case m.Is < 0 && (len(endless) > 0 || -m.Is >= m.Lease): // no allowance is enough
		return DeadlineAdvice
	case m.OwnTTL > lack:
		if m.Is < 0 && CoversDrift(m.OwnFactor, &m.In) { // so drift is not the cause
			return ContextAdvice + ". " + minValidityAdvice
		}
		factor := m.OwnFactor + clock.Ratio(int64(lack), int64(m.OwnTTL)).Elapsed(1e9)
		if outlastsOwnLock(m) {
			return ContextAdvice + ". If the work cannot be interrupted, " + FactorAdvice(factor) + " or more"
		}
		return fmt.Sprintf("%s or more; or if the code keeps a deadline of its own, shorten that by at least %v", FactorAdvice(factor), lack)
	}
	return fmt.Sprintf("stop the work at least %v earlier in each lease", lack)
}

// ContextAdvice is for work that goes on when its redlock has ended.
const ContextAdvice = "stop when the lock ends: in redlock.Do, give the context of the work to every call and every wait"

const minValidityAdvice = "If the work cannot be interrupted, begin it only with enough time left: " +
	"give the lock redlock.WithMinValidity, with the longest time that the work takes"

// CoversDrift reports whether a drift factor, in parts per billion, is enough for the clocks of a scenario's space. It
// allows a twentieth less, because a factor that is read from a lease is not exact.
func CoversDrift(ppb int64, sc *scenario.Scenario) bool { return ppb+ppb/20 >= NeededFactor(sc) }

// NeededFactor returns the drift factor for the clocks of a scenario's space, in parts per billion.
func NeededFactor(sc *scenario.Scenario) int64 {
	return 2 * 1000 * sc.ClockBound.Including(sc).DriftPPM
}

// outlastsOwnLock reports whether a margin lacks more than drift can take from a redlock. So the work goes on after the
// lock's deadline, and the drift factor is not the cause.
func outlastsOwnLock(m *searchplan.Margin) bool {
	drift := m.In.ClockBound.Including(&m.In).DriftPPM
	return -m.Is > m.OwnTTL/1e6*clock.Duration(2*drift)
}

// FactorAdvice advises a drift factor of so many parts per billion.
func FactorAdvice(ppb int64) string {
	return fmt.Sprintf("give the lock redlock.WithClockDriftFactor(%v)", driftfactor.Factor(arith.RoundUp(ppb, 2)))
}
