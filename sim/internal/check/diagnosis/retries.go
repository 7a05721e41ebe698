package diagnosis

import (
	"fmt"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/scenario"
)

// retryAdvice names a command that took effect twice before a check of the test failed, if the run passes without the
// retries. Otherwise it returns "". It names no option of the client, because a run doesn't show who has made the retry.
func (d Diagnoser) retryAdvice(b *budget, o *outcome.Outcome) string {
	if o.Kind != outcome.Fatal && !o.FailsCheck() {
		return ""
	}
	if d.judge.IsInterrupted() { // no experiment can run, and the timeline of a long run would delay the report
		return ""
	}
	r := o.Timeline().Repeated()
	if r == nil || !d.passesWithoutRepeats(b, o, *r.Call) {
		return ""
	}
	return fmt.Sprintf("make the %s%s safe to repeat: Redis has executed it twice. go-redis sends a command again after a timeout "+
		"or a broken connection, and hides that", r.Name, prose.If(r.Site != "", " at "+r.Site))
}

// passesWithoutRepeats loses each retry of a command, so that its sender gets an error, as it would without retries. The first
// attempt keeps its fate: one that arrives late may be the whole cause.
func (d Diagnoser) passesWithoutRepeats(b *budget, o *outcome.Outcome, first history.Call) bool {
	for range mostAttempts {
		retry := o.Timeline().ExecutedRetry(first)
		if retry == nil {
			return !o.Failed()
		}
		sc := withLostRequest(o, retry)
		if sc.Check() != nil || !b.allows(preventing) {
			return false
		}
		if o = d.try(sc); o.History == nil {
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
	for _, s := range h.Strikes {
		isSameCall := s.On == lost.On && s.Call == r.Name && s.Key == r.Key && int64(s.From) == r.At
		if isSameCall && fault.Aimed(s.Kind).Victim != fault.Caller {
			sc.Aimed[s.Index] = lost
			return sc
		}
	}
	sc.Aimed = append(sc.Aimed, lost)
	return sc
}
