package judge

import (
	"fmt"
	"slices"
	"strings"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/check/coverage"
	"driftlock/sim/internal/check/report"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/callsite"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file judges the runs in which a connection goes silent for good.

func hasSilence(sc *scenario.Scenario) bool {
	return slices.ContainsFunc(sc.Aimed, func(a scenario.Aimed) bool { return a.Kind == fault.Silence })
}

// hasUnaskedSilence reports whether the search has aimed a silence at a run, although its space lacks With("silence").
func (j Judge) hasUnaskedSilence(sc *scenario.Scenario) bool {
	return j.searched.isSet && hasSilence(sc) && !j.SpaceSettings().Allows(fault.Silence) && j.SpaceSettings().AllowsAimed(fault.Silence)
}

// wouldExcuseSilence reports whether the test has allowed a failure of a scenario, because of its silence.
func (j Judge) wouldExcuseSilence(sc *scenario.Scenario) bool {
	return j.hasUnaskedSilence(sc) && j.Allows(rules.FailsInSilence)
}

// ExcusesSilence turns the failure of a run with an unasked silence into a warning, and reports whether it has.
func (j Judge) ExcusesSilence(o *outcome.Outcome) bool {
	isFinal := slices.Contains([]outcome.Kind{outcome.None, outcome.Found, outcome.Interrupted}, o.Kind) || o.HasFailedTest()
	if isFinal || !j.wouldExcuseSilence(&o.Scenario) {
		return false
	}
	j.Excuse(o, rules.UnaskedSilence)
	if o.HasMismatchedTTL() {
		return true
	}
	where, cure := "when a connection went silent forever", ""
	if o.History != nil && len(o.History.Strikes) > 0 {
		where, cure = "when "+o.History.Strikes[len(o.History.Strikes)-1].Says(), DeadlineAdvice(o)
	}
	advice := prose.If(cure != "", " To fix it, "+cure+".")
	text := fmt.Sprintf("A run has failed: %s.%s", report.Title(o, where), advice)
	j.account().Warn(coverage.Warning{Name: rules.FailsInSilence, Text: text})
	return true
}

// endlessCall returns the call that still waits on a silent connection at the end of the calm time, or nil. A deadline that
// is yet to come may end that wait, as when the code bounds the call by a lease of an hour.
func endlessCall(o *outcome.Outcome) *notes.WaitingCall {
	waiting := o.Notes.Waits.Call
	if waiting == nil {
		return nil
	}
	c := &o.History.Calls[waiting.Call]
	isAhead := waiting.Deadline != nil && c.At+int64(waiting.Deadline.Wait) > int64(o.Scenario.Until)
	isTimeout := func(t notes.Timer) bool { return t.Unfired && t.Stack.Within("driftlock/clock.WithTimeout") } // it has no Deadline
	if isAhead || event.IsToFake(c) && slices.ContainsFunc(o.Notes.Timers, isTimeout) {
		return nil
	}
	return waiting
}

// DeadlineAdvice names the call that was still waiting on a silent connection at the end of the calm time, or returns "".
func DeadlineAdvice(o *outcome.Outcome) string {
	waiting := endlessCall(o)
	if waiting == nil {
		return ""
	}
	c := &o.History.Calls[waiting.Call]
	call := fmt.Sprintf("the call %.60q%s", c.Text, prose.If(c.Site != "", " at "+c.Site))
	waited := arith.Span(prose.RoundDown(o.Scenario.Until - clock.Duration(c.At)))
	isInPQ := strings.Contains(waiting.Trace, "/lib/pq.")
	isInGoRedis := strings.Contains(waiting.Trace, "/go-redis/")
	const ofPQ = ". lib/pq needs a dialer that sets deadlines: see docs/reference/warnings.md#stuck-call"
	if d := waiting.Deadline; d != nil {
		how := prose.If(isInPQ, ofPQ) + prose.If(isInGoRedis, ". go-redis needs ContextTimeoutEnabled or a ReadTimeout")
		return fmt.Sprintf("set a deadline on the connection: %s was made under a deadline of %s (%s), and still waited after %s. "+
			"So its driver ignores the deadline, unless the call got another context%s",
			call, arith.Span(prose.RoundUp(clock.Duration(d.Wait))), callsite.Line(d.Stack.Frames()), waited, how)
	}
	how := prose.If(isInPQ, ofPQ) +
		prose.If(isInGoRedis, ". go-redis needs a ReadTimeout or ContextTimeoutEnabled, and a subscription ReceiveTimeout") +
		prose.If(event.IsToFake(c), ". If the real client has a timeout of its own, give the fake the same")
	return fmt.Sprintf("give %s a deadline: it has none that ends a wait on its connection, which was still open after %s%s", call, waited, how)
}

// nameOfWait returns the name of the finding about a call that waits on a silent connection. It is a silent wait if the test
// has asked for that silence, and nothing else has gone wrong. A saved failure keeps the name with which it was found.
func nameOfWait(o *outcome.Outcome) rules.Warning {
	if saved := rules.Warning(o.Scenario.Service.FailsOn); saved == rules.StuckCall || saved == rules.SilentWait {
		return saved
	}
	strikes := o.History.Strikes
	isOnlySilence := len(strikes) == 1 && strikes[0].Call != scenario.CallSend && o.HasOnlyAimedFaults()
	if isOnlySilence && !o.HasUnaskedSilence {
		return rules.SilentWait
	}
	return rules.StuckCall
}
