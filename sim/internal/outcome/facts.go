package outcome

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// The judge, the coverage, the search and the report ask many of the same questions about a run. This file answers each
// in one place. Two of them are easy to confuse, because each asks in its own way whether a run is free of faults:
//
//	the scenario has only      IsFaultless  HasOnlyAimedFaults
//	a clock that is 1 % fast   true         false
//	an aimed pause             false        true
//	a crash at 5s              false        false
//	messages lost at random    false        true

// Has reports whether the run has an event of a kind.
func (o *Outcome) Has(kind history.EventKind) bool {
	return slices.ContainsFunc(o.History.All, func(e history.Event) bool { return e.Kind == kind })
}

// UsesHolds reports whether the code has reported its leases with p.Holds alone. Those leases are then what the test checks.
func (o *Outcome) UsesHolds() bool { return o.Has(history.Granted) && !o.Has(history.Wanted) }

// Drifts reports whether a clock runs fast or slow in the run.
func (o *Outcome) Drifts() bool { return Drifts(o.Scenario) }

// Drifts reports whether a clock runs fast or slow in a scenario.
func Drifts(sc scenario.Scenario) bool { return scenario.ClockBound{}.Including(&sc).DriftPPM > 0 }

// IsFaultless reports whether no fault hits a machine or a message. Clocks may drift, and may be set wrong.
func (o *Outcome) IsFaultless() bool {
	sc := &o.Scenario
	return len(sc.Aimed)+len(sc.Network.Cuts) == 0 && !o.DisturbsMessages() &&
		!slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool { return f.Kind != fault.Rate })
}

// DisturbsMessages reports whether the network loses or holds back single messages, at random or by a rule.
func (o *Outcome) DisturbsMessages() bool {
	n := &o.Scenario.Network
	return len(n.Rules)+n.Request.LossPPM+n.Request.SlowPPM+n.Reply.LossPPM+n.Reply.SlowPPM > 0
}

// HasOnlyAimedFaults reports whether the scenario has no timed fault, no cut and no drift, so that advice about aimed
// faults fits the cause of its failure. It ignores [Outcome.DisturbsMessages], because a space with Loss has that in
// every run.
func (o *Outcome) HasOnlyAimedFaults() bool {
	return len(o.Scenario.Faults) == 0 && len(o.Scenario.Network.Cuts) == 0 && !o.Drifts()
}

// IsAccepted reports whether the run has had a failure that the test accepts.
func (o *Outcome) IsAccepted() bool { return len(o.Accepted) > 0 }

// PropertyProcess stands for the process in the failure of a check that a property makes after Run.
const PropertyProcess = "the property"

// FailsOwnCheck reports whether the run has failed by such a check.
func (o *Outcome) FailsOwnCheck() bool { return o.Panic != nil && o.Panic.Process == PropertyProcess }

// FailsCheck reports whether a run fails by a check of p.Eventually.
func (o *Outcome) FailsCheck() bool {
	return o.Violation != nil && o.Violation.Invariant == scenario.NoRecovery && o.Has(history.Unmet)
}

// HasMismatchedTTL reports whether rules.MismatchedTTL excuses the failure of a run.
func (o *Outcome) HasMismatchedTTL() bool {
	if o.Violation == nil || !rules.MismatchedTTL.Covers(o.Violation.Invariant) {
		return false
	}
	excused := invariants.Explained(o.Violation.Invariant, o.Verdict.Unmet)
	return excused && !invariants.Explained(o.Violation.Invariant, invariants.Assumptions(&o.Scenario))
}

// SharesMemory reports whether one program has used a connection of another. Whatever has failed then could not happen
// to real processes in that way, so it gets no cause.
func (o *Outcome) SharesMemory() bool {
	return o.Notes.Sharing != nil && !o.Is(NoVerdict)
}

// OwnFactor returns the drift factor of the first lock of a run, if the code has set that itself or has built the lock.
// The factor of a lock on a clock.Drifting is not known.
func (o *Outcome) OwnFactor() (ppb int64, isOwn bool) {
	const tolerance = 100_000 // of a lock whose first request has left a little after its call
	h := o.History
	i := slices.IndexFunc(h.All, func(e history.Event) bool { return e.Kind == history.Granted })
	if i < 0 || len(h.Calls) == 0 || o.Verdict.OwnClocks().Drift {
		return 0, false
	}
	ppb = event.GrantedFactor(h, &h.All[i])
	ofScenario, _ := scenario.FactorPPB(h.Scenario.Lock.Factor) // the scenario is checked
	if ppb >= 0 && max(ppb-ofScenario, ofScenario-ppb) > tolerance {
		return ppb, true
	}
	return ofScenario, slices.ContainsFunc(h.All, func(e history.Event) bool { return event.WantsOwnLock(&e) })
}

// Timeline returns the requests of the run, ranked by what they have to do with its failure.
func (o *Outcome) Timeline() *timeline.Timeline {
	if o.Violation != nil {
		return timeline.OfViolation(o.History, o.Violation)
	}
	if o.Kind == Found {
		return timeline.Until(o.History, cmp.Or(o.Finding.FirstSeen, o.At()), o.Finding.Text)
	}
	return timeline.Of(o.History, nil)
}

// LostWrites returns the writes that failovers have undone before the failure.
func (o *Outcome) LostWrites() []*timeline.Request {
	return slices.DeleteFunc(o.Timeline().Requests, func(r *timeline.Request) bool { return !r.IsLost || r.LostAt > o.At() || r.IsQueued() })
}

// LastLines returns the end of what a client has printed.
func (o *Outcome) LastLines(client string) (lines []string) {
	const shown = 10
	for _, log := range o.History.Logs {
		if o.History.Scenario.Clients[log.Client].Name == client {
			lines = append(lines, strings.Split(log.Text, "\n")...)
		}
	}
	return lines[max(0, len(lines)-shown):]
}

// Located returns the scenario of a run, in which each aimed fault names the call and the line that it has hit.
func (o *Outcome) Located() scenario.Scenario {
	sc := o.Scenario.Clone()
	for _, s := range o.History.Injections {
		sc.Aimed[s.Index].Site = s.Site
		if sc.Aimed[s.Index].Call == "" && !fault.Aimed(s.Kind).InCode() {
			sc.Aimed[s.Index].Call, sc.Aimed[s.Index].Key = s.Call, s.Key
		}
	}
	return sc
}

// PinnedInputs returns the inputs of a run, in the form that does not depend on its seed.
func (o *Outcome) PinnedInputs() savedinput.Inputs {
	if o.Notes.Inputs == nil {
		was := o.Scenario.Inputs
		was.Drawn, was.Steps = nil, 0
		return was
	}
	return o.Notes.Inputs.Pinned(o.Scenario.Inputs)
}

// StaleInputs returns how the inputs that the run's scenario pins have changed, or "".
func (o *Outcome) StaleInputs() string { return o.Notes.Inputs.Stale() }

// UndrawnInputs names a pinned input that the run has not drawn, or returns "".
func (o *Outcome) UndrawnInputs() string { return o.Notes.Inputs.Undrawn(o.Scenario.Inputs) }

// Shown returns the verdict for a trace or a chart. Unless a violation has failed the run, it has the tolerated ones
// too, so that nothing says that no invariant was violated.
func (o *Outcome) Shown() invariants.Verdict {
	if o.Kind == Violated {
		return o.Blamed
	}
	return o.Verdict
}

// FailedCheck returns the name under which simtest.Accept knows the failure of a run, or "".
func (o *Outcome) FailedCheck() string {
	switch {
	case o.FailsCheck():
		return o.Violation.Key
	case o.Kind == Violated:
		return o.Violation.Invariant.String()
	case o.Kind != Fatal:
		return ""
	case slices.Contains(o.Notes.Asserted, o.Format):
		return o.Format
	}
	line, _, _ := strings.Cut(fmt.Sprint(o.Panic.Value), "\n")
	return line
}

// Tolerated names the invariants that a run which has passed has violated, or returns "".
func (o *Outcome) Tolerated() string {
	var names []string
	for _, i := range o.Verdict.Broken() {
		names = append(names, i.String())
	}
	return prose.If(len(names) > 0, strings.Join(names, " and ")+", which the test tolerates")
}

// UsesTTL reports whether the run has set a key for the TTL of a scenario.
func (o *Outcome) UsesTTL(sc scenario.Scenario) bool {
	return slices.Contains(o.Verdict.TTLs, time.Duration(sc.Lock.TTL).Truncate(time.Millisecond))
}
