package judge

import (
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// Slow is not never. A queue may take half an hour to notice that a worker has died, and still be correct.

// LongestRecovery is how long a calm time may grow. With much more, a lock of 10,000 s in place of 10,000 ms would pass.
// It stays below an hour, so that it is no recovery to wait for a clock that is an hour off.
const LongestRecovery = clock.Duration(55 * time.Minute)

// mayWait reports whether the failure of a run may be a slow recovery that the test has not ruled out.
func (j Judge) mayWait(o *outcome.Outcome) bool {
	return j.searched.isSet && !j.SpaceSettings().HasRecovery && rules.SlowRecovery.In(&o.Scenario) && o.FailsCheck()
}

// WithRecovery returns a scenario with another calm time after the same faults.
func WithRecovery(sc scenario.Scenario, recovery clock.Duration) scenario.Scenario {
	sc = sc.Clone()
	sc.Until, sc.Service.Recovery = target.FaultsEnd(&sc)+recovery, recovery
	return sc
}

// awaitRecovery doubles the calm time of a run for as long as a check fails, and returns the last run.
func (j Judge) awaitRecovery(o *outcome.Outcome, try func(scenario.Scenario) *outcome.Outcome) *outcome.Outcome {
	if !j.mayWait(o) {
		return o
	}
	first := o
	for o.FailsCheck() && o.Scenario.Service.Recovery < LongestRecovery {
		slow := outcome.SlowRecovery{Check: o.Violation.Key, Failed: o.Scenario.Service.Recovery}
		slow.Enough = min(max(2*slow.Failed, j.enoughRecovery), LongestRecovery) // most such runs need the same
		longer := try(WithRecovery(o.Scenario, slow.Enough))
		if longer.Kind == outcome.TooLong || longer.Kind == outcome.Interrupted {
			o.Unsettled += takeUnsettled(longer)
			break
		}
		o = j.Supersede(o, longer, rules.LateRecovery)
		if !o.Failed() {
			o.Slow, j.enoughRecovery = &slow, slow.Enough
		}
	}
	if o != first && o.FailsCheck() {
		o.Short = first
	}
	return o
}
