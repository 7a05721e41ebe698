package aim

import (
	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
)

// This file plans the faults at the calls that a service makes before it listens. A service that runs 300 migrations at its
// start would use up the cap on calls before any handler got a fault. So those calls get a small share of their own, after
// the calls of handlers, and each gets its faults for one TTL and one set of inputs only.

// maxStartUpEntries is that share. It has the most promising kinds of fault at as many calls as it can.
const maxStartUpEntries = 80

// startUpCalls has the start-up calls whose faults are planned. Each is planned only once, because no input and no TTL
// changes it.
type startUpCalls struct {
	planned map[target.CallID]bool
	entries int
}

// isOfStartUp reports whether the nth call of a run comes before its program would listen if nothing went wrong.
func isOfStartUp(r *outcome.Outcome, n int) bool {
	sc, c := &r.History.Scenario, &r.History.Calls[n]
	client, at := &sc.Clients[c.Client], clock.Duration(c.At)
	if sc.Service == nil || client.Host || r.Notes.Call(n).Action != nil {
		return false
	}
	began := client.Start
	for _, f := range sc.Faults {
		if restarts := f.On == client.Name && fault.Of(f.Kind).Has(fault.EndsProgram); restarts && f.At+f.For <= at {
			began = max(began, f.At+f.For)
		}
	}
	return began <= at && at < began+sc.Service.UpAt
}

// planStartUp plans the faults at a start-up call, unless they are already planned.
func (cp *callPlanner) planStartUp(t *plannedCall, id target.CallID) {
	if cp.startUp.planned[id.BySite()] || t.depth >= cp.agenda.Depth() {
		return
	}
	if cp.startUp.planned == nil {
		cp.startUp.planned = map[target.CallID]bool{}
		cp.outages.planOutages(t) // a server may be out of reach when a program starts
	}
	cp.startUp.planned[id.BySite()] = true
	cp.planFaults(t, startUp, anyKind)
}

// capStartUp counts an entry, and drops the least promising if there is one too many.
func (cp *callPlanner) capStartUp() {
	cp.startUp.entries++
	if cp.startUp.entries > maxStartUpEntries && cp.agenda.dropLast(func(j job) bool { return j.tier == startUp }) {
		cp.startUp.entries--
	}
}
