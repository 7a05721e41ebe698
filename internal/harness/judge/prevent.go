package judge

import (
	"fmt"
	"slices"

	"driftlock/internal/model/fault"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// This file finds the assumption that a failure rests on: a setter of the space under which it vanishes. It tries only
// what may be true in production. A test without pauses or crashes would pass too, and show nothing.

// An assumption returns a setter with what it states, or "". Vanishes runs a changed scenario.
type assumption func(o *Outcome, vanishes func(scenario.Scenario) bool) string

// setters returns those under which a failure vanishes, each with the assumption that it states.
func (j *Judge) setters(p *patience, o *Outcome) (found []string) {
	vanishes := func(sc scenario.Scenario) bool {
		return sc.Check() == nil && p.allows(preventing) && !j.Try(sc).Failed()
	}
	largestSkew := func(o *Outcome, vanishes func(scenario.Scenario) bool) string { return j.largestSkew(p, o, vanishes) }
	for _, try := range []assumption{durable, j.largestDrift, largestSkew, awake, longerGrace, longerRecovery} {
		if setter := try(o, vanishes); setter != "" && !p.lacked[preventing] { // a bisection that was cut short shows nothing
			found = append(found, setter)
		}
	}
	return found
}

func durable(o *Outcome, vanishes func(scenario.Scenario) bool) string {
	sc, forgets := o.Scenario.Clone(), false
	isHost := func(name string) bool { return slices.Contains(sc.Hosts(), name) }
	var kept []scenario.Fault
	for _, f := range sc.Faults {
		n := slices.IndexFunc(sc.Nodes, func(n scenario.Node) bool { return n.Name == f.On })
		loses := n >= 0 && f.Loses(&sc.Nodes[n]) || isHost(f.On) && fault.Of(f.Kind).Has(fault.EndsProgram)
		if forgets = forgets || loses; n >= 0 && f.Kind == fault.Crash {
			f.By, loses = 0, false
		}
		if !loses {
			kept = append(kept, f)
		}
	}
	for i := range sc.Nodes {
		sc.Nodes[i].Persistence = node.Always
	}
	sc.Faults = kept
	sc.Aimed = slices.DeleteFunc(sc.Aimed, func(a scenario.Aimed) bool { return a.Kind == scenario.CrashAfter && isHost(a.On) })
	forgets = forgets || len(sc.Aimed) < len(o.Scenario.Aimed)
	return clauseIf(forgets && vanishes(sc), "Durable() on the space, if your servers never lose data")
}

func awake(o *Outcome, vanishes func(scenario.Scenario) bool) string {
	sc, suspends := o.Scenario.Clone(), false
	for i := range sc.Faults {
		if f := &sc.Faults[i]; f.Kind == fault.Suspend {
			f.Kind, suspends = fault.Pause, true // which is the same, but for the monotonic clock
		}
	}
	return clauseIf(suspends && vanishes(sc), `Without("suspend") on the space, if your machines never sleep`)
}

func longerGrace(o *Outcome, vanishes func(scenario.Scenario) bool) string {
	if o.Violation == nil || o.Violation.Invariant != scenario.StuckShutdown {
		return ""
	}
	for grace := 2 * o.Scenario.Service.Shutdown; grace <= 16*o.Scenario.Service.Shutdown; grace *= 2 {
		sc := o.Scenario.Clone()
		if sc.Service.Shutdown, sc.Until = grace, sc.Until+grace; vanishes(sc) {
			return fmt.Sprintf("ShutdownGrace(%s) on the space, if a shutdown may take that long", literal(grace))
		}
	}
	return ""
}

// longerRecovery is for a calm time that the test has set, or that a scenario file has.
func longerRecovery(o *Outcome, vanishes func(scenario.Scenario) bool) string {
	if !o.failsCheck() {
		return ""
	}
	for calm := o.Scenario.Service.Recovery; calm < longestRecovery; {
		if calm = min(2*calm, longestRecovery); vanishes(withRecovery(o.Scenario, calm)) {
			return fmt.Sprintf("Recovery(%s) on the space, if the code may take that long to recover", literal(calm))
		}
	}
	return ""
}
