package advise

// This file shrinks a failover. A failover at a random time may lose twenty writes, of which the failure needs one,
// such as the SET of a lock. The report would list all twenty. So the run is repeated with a failover that is aimed at
// one lost write after another, the latest first, until a run fails in the same way and loses fewer.

import (
	"context"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// maxWritesTried limits that search, because each write costs up to two runs.
const maxWritesTried = 16

// A failoverShrinker looks for a smaller failover in a failing run of a workload.
type failoverShrinker struct {
	failure   *outcome.Outcome
	space     space.Space // which the new scenario must not leave
	try       outcome.Try
	shrinksTo outcome.Sameness // reports whether another run has the same failure
}

func isAimedFailover(a scenario.Aimed) bool { return a.Kind == fault.FailoverAfter }
func isTimedFailover(f scenario.Fault) bool { return f.Kind == fault.Failover }

// smaller returns a run with the same failure whose only failover loses fewer writes, or nil if there is none.
func (s failoverShrinker) smaller(ctx context.Context) *outcome.Outcome {
	h := s.failure.History
	if !slices.ContainsFunc(h.Scenario.Faults, isTimedFailover) { // the history also has a time for each aimed one
		return nil
	}
	hasAimedFailover := slices.ContainsFunc(s.failure.Scenario.Aimed, isAimedFailover)
	if !hasAimedFailover && !s.space.Settings().AllowsAimed(fault.FailoverAfter) {
		return nil
	}
	lost := s.failure.LostWrites()
	if len(lost) < 2 {
		return nil
	}
	base := s.withoutFailovers()
	for _, isAtOnce := range []bool{true, false} { // the code may have to read its write back first
		for _, write := range slices.Backward(lost[max(0, len(lost)-maxWritesTried):]) {
			var after clock.Duration
			if !isAtOnce { // as late as in the failing run, and two round trips more
				after = clock.Duration(write.LostAt-write.Served.At) + 4*target.Latency(&base)
			}
			call := target.New(base, h, slices.Index(h.Calls, *write.Call))
			sc := base.Clone()
			sc.Aimed = append(sc.Aimed, call.Aim(fault.FailoverAfter, after))
			if ctx.Err() != nil || sc.Check() != nil {
				continue
			}
			if again := s.try(sc); s.shrinksTo(s.failure, again) && len(again.LostWrites()) < len(lost) {
				return again
			}
		}
	}
	return nil
}

// withoutFailovers returns the failing scenario without its failovers. It adds latency if there is none and the space
// allows some, because a failover loses all writes of an instant, and without latency those may be many.
func (s failoverShrinker) withoutFailovers() scenario.Scenario {
	sc := s.failure.Scenario.Clone()
	sc.Aimed = slices.DeleteFunc(sc.Aimed, isAimedFailover)
	sc.Faults = slices.DeleteFunc(sc.Faults, isTimedFailover)

	slower := sc.Clone()
	slower.Network.Request.Delay = network.Delay{Min: clock.Duration(time.Millisecond)}
	if sc.Network.Request.Delay == (network.Delay{}) && space.Contains(s.space, slower, s.failure.Scenario) {
		return slower
	}
	return sc
}
