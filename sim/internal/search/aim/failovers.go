package aim

import (
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// This file aims a failover after each distinct write to Redis, if the test has asked for failovers. Redis replicates
// asynchronously, so the new primary may lack the write: c1 gets OK for SET lock NX, the replica takes over without that key,
// and c2 gets OK too.

// failOver loses a write in three ways. A failover at once lets in a rival that asks at the same moment. One that comes
// some round trips later also fools code that reads its write back. And a real failover ends the clients' connections.
func (ft *faultTrials) failOver(e *searchplan.Entry, t *plannedCall) searchplan.Reason {
	soon := 16*target.Latency(&t.Scenario) + clock.Duration(10*time.Millisecond)
	after := func(delay clock.Duration) variant {
		return func(clock.Duration) (scenario.Scenario, bool) {
			return ft.scope.WithAimed(t.Scenario, &t.Target, fault.FailoverAfter, delay)
		}
	}
	withResets := func(clock.Duration) (scenario.Scenario, bool) {
		sc, ok := after(soon)(0)
		if !ok || !ft.scope.settings.Allows(fault.Reset) {
			return sc, false
		}
		return ft.scope.WithFaults(sc, resets(&sc, t.SentAt()+target.Latency(&sc)+soon)...)
	}
	why := ft.tryLengths(e, t, 0, after(0))
	for _, later := range []variant{after(soon), withResets} {
		if why == searchplan.OK && !ft.runs.hasFailed() && ft.tryLengths(e, t, 0, later) == searchplan.OutOfTime {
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
