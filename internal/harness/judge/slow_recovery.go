package judge

import (
	"context"
	"time"

	"driftlock/clock"
	"driftlock/internal/harness/target"
	"driftlock/internal/simdata/rules"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// Slow is not never. A queue may take half an hour to notice that a worker has died, and still be correct.

// longestRecovery is how long a calm time may grow. With much more, a lock of 10,000 s in place of 10,000 ms would pass.
// It stays below an hour, so that it is no recovery to wait for a clock that is an hour off.
const longestRecovery = clock.Duration(55 * time.Minute)

// A slowRecovery is a check that failed after one calm time, and held after a longer one.
type slowRecovery struct {
	Check  string         `json:"check,omitzero"`
	Failed clock.Duration `json:"failed,omitzero"`
	Enough clock.Duration `json:"enough,omitzero"`
}

// failsCheck reports whether a run fails by a check of p.Eventually.
func (o *Outcome) failsCheck() bool {
	return o.Violation != nil && o.Violation.Invariant == scenario.NoRecovery && o.has(history.Unmet)
}

// mayWait reports whether the failure of a run may be a slow recovery that the test has not ruled out.
func (j *Judge) mayWait(o *Outcome) bool {
	return j.space != nil && !j.settings.HasRecovery && rules.SlowRecovery.In(&o.Scenario) && o.failsCheck()
}

// withRecovery returns a scenario with another calm time after the same faults.
func withRecovery(sc scenario.Scenario, recovery clock.Duration) scenario.Scenario {
	sc = sc.Clone()
	sc.Until, sc.Service.Recovery = target.FaultsEnd(&sc)+recovery, recovery
	return sc
}

// awaitRecovery doubles the calm time of a run for as long as a check fails, and returns the last run.
func (j *Judge) awaitRecovery(o *Outcome, try func(scenario.Scenario) *Outcome) *Outcome {
	if !j.mayWait(o) {
		return o
	}
	first := o
	for o.failsCheck() && o.Scenario.Service.Recovery < longestRecovery {
		slow := slowRecovery{Check: o.Violation.Key, Failed: o.Scenario.Service.Recovery}
		slow.Enough = min(max(2*slow.Failed, j.enoughRecovery), longestRecovery) // most such runs need the same
		longer := try(withRecovery(o.Scenario, slow.Enough))
		if longer.Failure == TooLong || longer.Failure == Interrupted {
			o.unsettled += longer.settle()
			break
		}
		o = j.supersede(o, longer, rules.LateRecovery)
		if !o.Failed() {
			o.slow, j.enoughRecovery = &slow, slow.Enough
		}
	}
	if o != first && o.failsCheck() {
		o.short = first
	}
	return o
}

// shrinkNeverRecovers shrinks a failure that has outlasted the longest calm time. A long run is slow to shrink, so it
// takes the short one, unless that ends in a scenario which only recovers slowly.
func (s *Search) shrinkNeverRecovers(ctx context.Context, o *Outcome) *Outcome {
	small := s.shrunk(ctx, *s.space, o.short)
	if confirmed := s.Inspect(withRecovery(small.Scenario, o.Scenario.Service.Recovery)); o.Like(confirmed) {
		return confirmed
	}
	return s.shrunk(ctx, *s.space, o)
}
