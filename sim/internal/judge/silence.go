package judge

import (
	"fmt"
	"slices"
	"strings"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file judges the runs in which a connection goes silent for good, as when a firewall forgets it. No error arrives, so a
// call without a deadline waits forever, and the report advises:
//
//	give the call "BLPOP jobs 0" at worker.go:31 a deadline: it has none that ends a wait on its connection, which was still
//	open after 13m. go-redis needs a ReadTimeout or ContextTimeoutEnabled, and a subscription ReceiveTimeout
//
// The aimed search tries such a silence even if the space lacks With("silence"). That silence is called unasked, and a test can
// allow the failures that it causes.

func hasSilence(sc *scenario.Scenario) bool {
	return slices.ContainsFunc(sc.Aimed, func(a scenario.Aimed) bool { return a.Kind == fault.Silence })
}

// hasUnaskedSilence reports whether the search has aimed a silence at a run, although its space lacks With("silence").
func (j Judge) hasUnaskedSilence(sc *scenario.Scenario) bool {
	if !j.searched.isSet || !hasSilence(sc) {
		return false
	}
	return j.SpaceSettings().AllowsAimed(fault.Silence) && !j.SpaceSettings().Allows(fault.Silence)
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
	where, advice := "when a connection went silent forever", ""
	if o.History != nil && len(o.History.Injections) > 0 {
		where, advice = "when "+o.History.Injections[len(o.History.Injections)-1].Says(), DeadlineAdvice(o)
	}
	text := "A run has failed: " + report.Title(o, where) + "."
	if advice != "" {
		text += " To fix it, " + advice + "."
	}
	j.account().Warn(coverage.Warning{Name: rules.FailsInSilence, Text: text})
	return true
}

// endlessCall returns the call that still waits on a silent connection at the end of the run, or nil. A deadline that is yet
// to come may end that wait, as when the code bounds the call by a lease of an hour.
func endlessCall(o *outcome.Outcome) *notes.WaitingCall {
	waiting := o.Notes.Waits.Call
	if waiting == nil {
		return nil
	}
	call := &o.History.Calls[waiting.Call]
	if waiting.Deadline != nil && call.At+int64(waiting.Deadline.Wait) > int64(o.Scenario.Until) {
		return nil
	}
	// The context of clock.WithTimeout has no Deadline, so only its timer shows that it will end.
	isTimeout := func(t notes.Timer) bool { return t.Unfired && t.Stack.Within("driftlock/clock.WithTimeout") }
	if event.IsToFake(call) && slices.ContainsFunc(o.Notes.Timers, isTimeout) {
		return nil
	}
	return waiting
}

// DeadlineAdvice says how to bound the call that still waits on a silent connection at the end of a run, or returns "".
func DeadlineAdvice(o *outcome.Outcome) string {
	waiting := endlessCall(o)
	if waiting == nil {
		return ""
	}
	call := &o.History.Calls[waiting.Call]
	w := silentWait{call: call, stack: waiting.Trace, lasted: prose.RoundDown(o.Scenario.Until - clock.Duration(call.At))}
	if d := waiting.Deadline; d != nil {
		return w.adviceForIgnored(prose.RoundUp(clock.Duration(d.Wait)), callsite.Line(d.Stack.Frames()))
	}
	return w.adviceWithoutDeadline()
}

// A silentWait is a call that has waited on a silent connection until the end of a run.
type silentWait struct {
	call   *history.Call
	stack  string // of the waiting goroutine, which shows the driver
	lasted clock.Duration
}

// adviceForIgnored is for a call that has outlived a deadline, which the code has set at some line.
func (w silentWait) adviceForIgnored(deadline clock.Duration, line string) string {
	const text = "set a deadline on the connection: %s was made under a deadline of %s (%s), and still waited after %s. " +
		"So its driver ignores the deadline, unless the call got another context"
	return fmt.Sprintf(text, w.name(), arith.Span(deadline), line, arith.Span(w.lasted)) +
		w.hintForDriver("ContextTimeoutEnabled or a ReadTimeout")
}

func (w silentWait) adviceWithoutDeadline() string {
	const text = "give %s a deadline: it has none that ends a wait on its connection, which was still open after %s"
	advice := fmt.Sprintf(text, w.name(), arith.Span(w.lasted))
	advice += w.hintForDriver("a ReadTimeout or ContextTimeoutEnabled, and a subscription ReceiveTimeout")
	if event.IsToFake(w.call) {
		advice += ". If the real client has a timeout of its own, give the fake the same"
	}
	return advice
}

func (w silentWait) name() string {
	name := fmt.Sprintf("the call %.60q", w.call.Text)
	if w.call.Site != "" {
		name += " at " + w.call.Site
	}
	return name
}

// hintForDriver returns a further sentence for the drivers that ignore a context's deadline by default.
func (w silentWait) hintForDriver(goRedisNeeds string) (hint string) {
	if strings.Contains(w.stack, "/lib/pq.") {
		hint += ". lib/pq needs a dialer that sets deadlines: see docs/reference/warnings.md#stuck-call"
	}
	if strings.Contains(w.stack, "/go-redis/") {
		hint += ". go-redis needs " + goRedisNeeds
	}
	return hint
}

// nameOfWait returns the name of the finding about a call that waits on a silent connection. It is a silent wait if the test
// has asked for that silence, and nothing else has gone wrong. A saved failure keeps the name with which it was found.
func nameOfWait(o *outcome.Outcome) rules.Warning {
	if saved := rules.Warning(o.Scenario.Service.FailsOn); saved == rules.StuckCall || saved == rules.SilentWait {
		return saved
	}
	injections := o.History.Injections
	isOnlySilence := len(injections) == 1 && injections[0].Call != scenario.CallSend && o.HasOnlyAimedFaults()
	if isOnlySilence && !o.HasUnaskedSilence {
		return rules.SilentWait
	}
	return rules.StuckCall
}
