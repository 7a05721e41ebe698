package aim

import (
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
)

// This file silences the connection of each distinct call, in a space that has not asked for that. Such a run
// takes nothing from the caps of the others, and nothing follows from it.
//
// Only this stage finds a poller without a read timeout, which a dead connection stops for good: see TestEachStageFindsItsBug.

const (
	// maxSilences trades the time of a pass for the calls of a large program.
	maxSilences = 100

	// maxFailedSilences ends them early. A failure takes the longest recovery period, and one warning is enough.
	maxFailedSilences = 3
)

// A silencePlanner plans those runs.
type silencePlanner struct {
	scope  *scope
	agenda *agenda
	runs   *runner

	planned   map[uint64]bool // the calls that have got a silence
	callees   map[callee]bool // that have got their first
	ofStartUp int             // of those calls, which have a small share of their own
	failed    int
}

func newSilencePlanner(scope *scope, agenda *agenda, runs *runner) *silencePlanner {
	return &silencePlanner{scope: scope, agenda: agenda, runs: runs, planned: map[uint64]bool{}, callees: map[callee]bool{}}
}

// A callee is one host, or else all replicas, or else all Redis servers.
type callee struct {
	host      string
	isReplica bool
}

// tierFor puts the first silence for each callee first: if one call lacks a timeout, most do.
func (x *silencePlanner) tierFor(t *plannedCall) tier {
	to := callee{isReplica: t.ToPeer}
	if t.callee.Host {
		to = callee{host: t.callee.Name}
	}
	if x.callees[to] {
		return unaskedSilences
	}
	x.callees[to] = true
	return firstSilences
}

// planSilence leaves out users and hosts, which are mostly fakes of the test.
func (x *silencePlanner) planSilence(e *searchplan.Entry, t *plannedCall, isOfStartUp bool) {
	if x.scope.OfProperty || x.planned[e.Call] || t.Scenario.Clients[t.Client].Host {
		return
	}
	x.planned[e.Call] = true
	isWithin := len(x.planned)-x.ofStartUp <= maxSilences
	if isOfStartUp {
		x.ofStartUp++
		isWithin = x.ofStartUp <= maxSilences/10
	}
	p := priority{tier: x.tierFor(t)}
	x.agenda.planWithin(isWithin || p.tier == firstSilences, e, p, func() searchplan.Reason {
		sc, ok := x.scope.WithAimed(t.Scenario, &t.Target, fault.Silence, 0)
		switch {
		case !ok:
			return searchplan.NoRoom
		case x.failed >= maxFailedSilences && !x.agenda.Lifted:
			return searchplan.Capped
		}
		r := x.runs.Try(sc)
		if r == nil || r.Failed() {
			x.failed++
		}
		if r == nil || !lastAimedWasInjected(r) {
			return searchplan.Missed
		}
		e.Injected++
		return searchplan.OK
	})
}
