package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
)

// This file cuts a client off. Only this stage finds a worker that takes a failed heartbeat for a good one, and so never
// registers again after an outage that outlasts its key: see TestEachStageFindsItsBug.

// An outagePlanner plans those runs.
type outagePlanner struct {
	scope  *scope
	agenda *agenda
	runs   *runner
	code   *codeTraits // says which keys are heartbeats
}

// planOutages cuts a client off for twice the TTL of a scale: as it sends a request, and when it has read the reply. It matters
// what the client is in the middle of.
func (op *outagePlanner) planOutages(t *plannedCall) {
	const most = 60 // for each scale
	if !rules.IsService(&t.Scenario) || !event.IsRequest(&t.Call) {
		return
	}
	e := &searchplan.Entry{Subject: searchplan.Call, Name: t.about.Name, Call: t.about.Call, Fault: searchplan.Outage}
	cutFrom := func(from clock.Duration, refuses bool) searchplan.Reason {
		cut := target.Isolation(&t.Scenario, t.Client, from, from+2*t.scale.ttl, nil)
		cut.Refuse = refuses
		return op.runs.once(op.scope.WithCuts(t.Scenario, cut))
	}
	afterReply := t.SentAt() + 4*target.Latency(&t.Scenario) + 1
	isOfScale := func(r notes.Renewal) bool { return isSimilar(clock.Duration(r.TTL), t.scale.ttl) }
	refuseHeartbeat := func() searchplan.Reason { // it may count its errors, and timeouts come too seldom for that
		if !slices.ContainsFunc(op.code.renewed, isOfScale) {
			return searchplan.OK
		}
		return cutFrom(afterReply, true)
	}
	late := priority{round: t.scale.round, tier: lateOutages}
	p := priority{round: t.scale.round, tier: outages}
	if op.scope.IsShort { // they would take the place of the faults at calls
		p = late
	}
	t.scale.outages++
	op.agenda.planWithin(t.scale.outages <= most, e, p, func() searchplan.Reason {
		if p == late || slices.ContainsFunc(op.code.renewed, isOfScale) {
			refuseHeartbeat()
		} else { // the faults at calls may yet show one
			op.agenda.queue(job{Entry: e, priority: late, run: refuseHeartbeat})
		}
		why := cutFrom(afterReply, false)
		if why != searchplan.OK || op.runs.hasFailed() {
			return why
		}
		return cutFrom(t.SentAt(), false)
	})
}
