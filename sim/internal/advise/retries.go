package advise

// This file finds out whether a check of the test has failed because Redis executed one command twice. For example:
//
//	0s  c1 sends INCR, and Redis executes it, but the reply gets lost
//	3s  go-redis times out, and sends INCR again without telling its caller
//
// The experiment loses each retry, so that the caller gets an error, as it would without retries. The first attempt
// keeps its fate, because one that arrives late may be the whole cause. If the run then passes, the repetition is to
// blame.

import (
	"fmt"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/scenario"
)

// A retryExperiment repeats a failing run without the retries of one command.
type retryExperiment struct {
	try           outcome.Try // returns nil if there is no time for a run
	isInterrupted bool        // no run can be made
}

// advice names the command, or returns "". It names no option of the client, because a run doesn't show who has made
// the retry.
func (x retryExperiment) advice(o *outcome.Outcome) string {
	if o.Kind != outcome.Fatal && !o.FailsCheck() {
		return ""
	}
	if x.isInterrupted { // the timeline of a long run would only delay the report
		return ""
	}
	repeated := o.Timeline().Repeated()
	if repeated == nil || !x.passesWithoutRetries(o, *repeated.Call) {
		return ""
	}
	return fmt.Sprintf("make the %s%s safe to repeat: Redis has executed it twice. go-redis sends a command again after a "+
		"timeout or a broken connection, and hides that", repeated.Name, prose.If(repeated.Site != "", " at "+repeated.Site))
}

// passesWithoutRetries loses one retry after another, because each loss brings on the next retry.
func (x retryExperiment) passesWithoutRetries(o *outcome.Outcome, first history.Call) bool {
	for range mostAttempts {
		retry := o.Timeline().ExecutedRetry(first)
		if retry == nil {
			return !o.Failed()
		}
		sc := withLostRequest(o, retry)
		if sc.Check() != nil {
			return false
		}
		if o = x.try(sc); o == nil || o.History == nil {
			return false
		}
	}
	return false
}

// withLostRequest returns the scenario of a run in which a request gets lost, in place of the fault of its message.
func withLostRequest(o *outcome.Outcome, r *timeline.Request) scenario.Scenario {
	h, sc := o.History, o.Scenario.Clone()
	n := slices.Index(h.Calls, *r.Call)
	lost := new(target.New(sc, h, n)).Aim(fault.LostRequest, 0)
	for _, injected := range h.Injections {
		isSameCall := injected.On == lost.On && injected.Call == r.Name && injected.Key == r.Key && int64(injected.From) == r.At
		if isSameCall && fault.Aimed(injected.Kind).Victim != fault.Caller {
			sc.Aimed[injected.Index] = lost
			return sc
		}
	}
	sc.Aimed = append(sc.Aimed, lost)
	return sc
}
