package judge

import (
	"fmt"
	"slices"

	"driftlock/clock"
	"driftlock/internal/simdata/callsite"
	"driftlock/internal/simdata/fault"
	"driftlock/internal/simdata/rules"
	"driftlock/sim/scenario"
)

// This file judges the runs in which a connection goes silent for good.

func hasSilence(sc *scenario.Scenario) bool {
	return slices.ContainsFunc(sc.Aimed, func(a scenario.Aimed) bool { return a.Kind == fault.Silence })
}

// hasUnaskedSilence reports whether the search has aimed a silence at a run, although its space lacks With("silence").
func (j *Judge) hasUnaskedSilence(sc *scenario.Scenario) bool {
	return j.space != nil && hasSilence(sc) && !j.settings.Allows(fault.Silence) && j.settings.AllowsAimed(fault.Silence)
}

// wouldExcuseSilence reports whether a failure of a scenario would be only a warning. The full gate lets it stay a failure.
func (j *Judge) wouldExcuseSilence(sc *scenario.Scenario) bool {
	return j.hasUnaskedSilence(sc) && (j.Gate != rules.FullGate || j.Allows(rules.FailsInSilence))
}

// excusesSilence turns such a failure into a warning, and reports whether it has.
func (j *Judge) excusesSilence(o *Outcome) bool {
	isFinal := slices.Contains([]Failure{None, Found, Interrupted}, o.Failure) || o.hasFailedTest()
	if isFinal || !j.wouldExcuseSilence(&o.Scenario) {
		return false
	}
	j.excuse(o, rules.UnaskedSilence)
	if o.HasMismatchedTTL() {
		return true
	}
	where, cure := "when a connection went silent for good", ""
	if o.History != nil && len(o.History.Strikes) > 0 {
		where, cure = "when "+o.History.Strikes[len(o.History.Strikes)-1].Says(), deadlineAdvice(o)
	}
	text := fmt.Sprintf("A run has failed: %s.%s%s", o.title(where), clauseIf(cure != "", " To cure it, "+cure+"."), j.howToSee())
	j.found = append(j.found, Warning{Name: rules.FailsInSilence, Text: text})
	return true
}

// deadlineAdvice names the call that was still waiting on a silent connection at the end of the calm time, or returns "".
func deadlineAdvice(o *Outcome) string {
	waiting := o.notes.Waits.Call
	if waiting == nil {
		return ""
	}
	c := &o.History.Calls[waiting.Call]
	call := fmt.Sprintf("the call %.60q%s", c.Text, clauseIf(c.Site != "", " at "+c.Site))
	waited := scenario.Span(roundDown(o.Scenario.Until - clock.Duration(c.At)))
	if d := waiting.Deadline; d != nil {
		return fmt.Sprintf("let the library close the connection when a deadline passes: %s had one of %s (%s), which was ignored, "+
			"and still waited after %s", call, scenario.Span(roundUp(clock.Duration(d.Wait))), callsite.Line(d.Stack.Frames()), waited)
	}
	how := clauseIf(c.IsCommand(), ". go-redis needs a ReadTimeout or ContextTimeoutEnabled, and a subscription ReceiveTimeout")
	return fmt.Sprintf("give %s a deadline: it has none that ends a wait on its connection, which was still open after %s%s", call, waited, how)
}

// silentWait is the text of the warning of that name, or "". It is for a run that has passed although it has asked for a
// silence. Another fault may have ended the wait. And of a protocol that the simulator does not know, it can't tell whether a
// message awaits a reply.
func (j *Judge) silentWait(o *Outcome) string {
	h := o.History
	isOnlySilence := len(h.Strikes) == 1 && h.Strikes[0].Call != scenario.CallSend && o.hasOnlyAimedFaults()
	if !isOnlySilence || j.hasUnaskedSilence(&o.Scenario) {
		return ""
	}
	advice := deadlineAdvice(o)
	return clauseIf(advice != "", "A request waits for good, so "+advice+".")
}
