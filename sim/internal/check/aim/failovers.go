package aim

import (
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/check/searchplan"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/scenario"
)

// This file aims a failover after each distinct write to Redis, if the test has asked for failovers.

// mayLose reports whether a failover is to be aimed at a call.
func (s *Strategy) mayLose(c *history.Call) bool {
	hasWritten := c.IsCommand() && c.Trip.Wrote || event.IsOfLock(c.Name) && c.Result == history.Succeeded
	return hasWritten && s.settings.AllowsAimed(fault.FailoverAfter)
}

// failOver loses a write in three ways. A failover at once lets in a rival that asks at the same moment. One that comes
// some round trips later also fools code that reads its write back. And a real failover ends the clients' connections.
func (s *Strategy) failOver(e *searchplan.Entry, t *plannedCall) searchplan.Reason {
	soon := 16*target.Latency(&t.Scenario) + clock.Duration(10*time.Millisecond)
	after := func(delay clock.Duration) variant {
		return func(clock.Duration) (scenario.Scenario, bool) {
			return s.WithAimed(t.Scenario, &t.Target, fault.FailoverAfter, delay)
		}
	}
	withResets := func(clock.Duration) (scenario.Scenario, bool) {
		sc, ok := after(soon)(0)
		if !ok || !s.settings.Allows(fault.Reset) {
			return sc, false
		}
		return s.WithFaults(sc, resets(&sc, t.SentAt()+target.Latency(&sc)+soon)...)
	}
	why := s.tryLengths(e, t, 0, after(0))
	for _, later := range []variant{after(soon), withResets} {
		if why == searchplan.OK && !s.hasFailed() && s.tryLengths(e, t, 0, later) == searchplan.OutOfTime {
			return searchplan.OutOfTime
		}
	}
	return why
}

// resets returns a reset of the connections of each client that is no host.
func resets(sc *scenario.Scenario, at clock.Duration) (faults []scenario.Fault) {
	for _, name := range replicasOf(sc) {
		faults = append(faults, scenario.Fault{Kind: fault.Reset, On: name, At: at})
	}
	return faults
}
