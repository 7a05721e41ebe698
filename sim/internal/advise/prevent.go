package advise

import (
	"fmt"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// This file finds the assumption that a failure rests on: a setter of the space under which it vanishes. It tries only
// what may be true in production. A test without pauses or crashes would pass too, and show nothing.

// An assumption returns a setter with what it states, or "". Vanishes runs a changed scenario.
type assumption func(o *outcome.Outcome, vanishes func(scenario.Scenario) bool) string

// A setter is a way to take a failure out of the space.
type setter struct {
	text   string
	advice string // the change of the code that would make it needless
}

// setters returns the setters under which a failure vanishes, each with the assumption that it states. Failing are other
// scenarios with that failure. If one of them meets an assumption already, its setter only helps by a shift in timing.
func (d Diagnoser) setters(b *budget, o *outcome.Outcome, failing []scenario.Scenario) (found []setter) {
	type candidate struct {
		try      assumption
		violates func(scenario.Scenario) bool // nil: any scenario may
		advice   string
	}
	bound := driftBound{
		margins:   d.margins().known(),
		hasSkew:   d.judge.SpaceSettings().Skew != nil,
		isInSuite: d.judge.Config().Suite.IsSet,
	}
	drift := candidate{bound.setter, outcome.Drifts, "stop the work earlier in each lease, to leave room for clocks that drift"}
	candidates := []candidate{
		{d.durable, target.Forgets, "make the code tolerate a server that has lost its keys"},
		drift,
		{awake, suspends, suspendAdvice},
		{longerGrace, nil, "return sooner after a shutdown: give each call and wait a context that ends with it"},
		{longerRecovery, nil, "make the code recover sooner, as with a shorter timeout, backoff or TTL"},
	}
	switch suite := d.judge.Config().Suite; {
	case suite.LeaseAdvice != "": // the lock fails with exact clocks too
		return nil
	case suite.IsSet: // its user can state nothing else
		candidates = []candidate{drift}
	}
	for _, a := range candidates {
		if a.violates != nil && !allHave(failing, a.violates) {
			continue
		}
		text := a.try(o, func(sc scenario.Scenario) bool { return d.vanishes(b, sc) })
		if text != "" && !b.timedOut[preventing] { // a bisection that was cut short shows nothing
			found = append(found, setter{text, a.advice})
		}
	}
	return found
}

// vanishes reports whether a changed scenario is legal and passes.
func (d Diagnoser) vanishes(b *budget, sc scenario.Scenario) bool {
	return sc.Check() == nil && b.allows(preventing) && !d.try(sc).Failed()
}

func allHave(scenarios []scenario.Scenario, has func(scenario.Scenario) bool) bool {
	return !slices.ContainsFunc(scenarios, func(sc scenario.Scenario) bool { return !has(sc) })
}

// durable is no prevention in a test that asks for a loss of data, which it would only switch off.
func (d Diagnoser) durable(o *outcome.Outcome, vanishes func(scenario.Scenario) bool) string {
	if d.judge.SpaceSettings().LosesData {
		return ""
	}
	sc, changed := target.WithDurableServers(o.Scenario)
	return prose.If(changed && vanishes(sc), "Durable() on the space, if your servers never lose data")
}

func suspends(sc scenario.Scenario) bool {
	return slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool { return f.Kind == fault.Suspend })
}

func awake(o *outcome.Outcome, vanishes func(scenario.Scenario) bool) string {
	sc := o.Scenario.Clone()
	for i := range sc.Faults {
		if f := &sc.Faults[i]; f.Kind == fault.Suspend {
			f.Kind = fault.Pause // which is the same, but for the monotonic clock
		}
	}
	return prose.If(suspends(o.Scenario) && vanishes(sc), `Without("suspend") on the space, if your machines never sleep`)
}

func longerGrace(o *outcome.Outcome, vanishes func(scenario.Scenario) bool) string {
	if o.Violation == nil || o.Violation.Invariant != scenario.StuckShutdown {
		return ""
	}
	for grace := 2 * o.Scenario.Service.Shutdown; grace <= 16*o.Scenario.Service.Shutdown; grace *= 2 {
		sc := o.Scenario.Clone()
		sc.Service.Shutdown, sc.Until = grace, sc.Until+grace
		if vanishes(sc) {
			return fmt.Sprintf("at least ShutdownGrace(%s) on the space, if a shutdown may take that long", prose.Literal(grace))
		}
	}
	return ""
}

// longerRecovery tries to lengthen a recovery period that the test has set, or that a scenario file has. Another scenario
// may need more, so the length is a lower bound.
func longerRecovery(o *outcome.Outcome, vanishes func(scenario.Scenario) bool) string {
	if !o.FailsCheck() {
		return ""
	}
	for recovery := range judge.LongerRecoveries(o.Scenario.Service.Recovery, judge.LongestRecovery, 2) {
		if vanishes(judge.WithRecovery(o.Scenario, recovery)) {
			return fmt.Sprintf("at least Recovery(%s) on the space, if the code may take that long to recover", prose.Literal(recovery))
		}
	}
	return ""
}
