package judge

import (
	"iter"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// Slow is not never. A queue may take half an hour to notice that a worker has died, and still be correct.

// LongestRecovery is how long a recovery period may grow. With much more, a lock of 10,000 s in place of 10,000 ms would
// pass. It stays below an hour, so that it is no recovery to wait for a clock that is an hour off.
const LongestRecovery = clock.Duration(55 * time.Minute)

// mayWait reports whether the failure of a run may be a slow recovery that the test has not ruled out. Unless the
// space has a Recovery, the recovery period of a service grows while a check of p.Eventually fails.
func (j Judge) mayWait(o *outcome.Outcome) bool {
	return j.searched.isSet && !j.SpaceSettings().HasRecovery && rules.IsService(&o.Scenario) && o.FailsCheck()
}

// LongerRecoveries yields twice a recovery period, and then each time the last one times a factor. It ends with longest.
func LongerRecoveries(from, longest, factor clock.Duration) iter.Seq[clock.Duration] {
	return func(yield func(clock.Duration) bool) {
		for next := 2 * from; from < longest; next *= factor {
			from = min(next, longest)
			if !yield(from) {
				return
			}
		}
	}
}

// WithRecovery returns a scenario with another recovery period after the same faults.
func WithRecovery(sc scenario.Scenario, recovery clock.Duration) scenario.Scenario {
	sc = sc.Clone()
	sc.Until, sc.Service.Recovery = target.FaultsEnd(&sc)+recovery, recovery
	return sc
}

// awaitRecovery doubles the recovery period of a run for as long as a check fails, and returns the last run.
func (t trial) awaitRecovery(o *outcome.Outcome) *outcome.Outcome {
	if !t.mayWait(o) {
		return o
	}
	first := o
	from := max(o.Scenario.Service.Recovery, t.enoughRecovery/2) // most such runs need the same
	for recovery := range LongerRecoveries(from, LongestRecovery, 2) {
		slow := outcome.SlowRecovery{Check: o.Violation.Key, Failed: o.Scenario.Service.Recovery, Enough: recovery}
		longer := t.runOrReplace(WithRecovery(o.Scenario, recovery)).Final
		if longer.Kind == outcome.TooLong || longer.Kind == outcome.Interrupted {
			o.Unsettled += takeUnsettled(longer)
			break
		}
		o = t.Supersede(o, longer, rules.LateRecovery)
		if !o.Failed() {
			o.Slow, t.enoughRecovery = &slow, recovery
		}
		if !o.FailsCheck() {
			return o
		}
	}
	if o != first {
		o.Short = first
	}
	return o
}
