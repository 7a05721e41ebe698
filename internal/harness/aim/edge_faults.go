package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/internal/model/fault"
	"driftlock/sim/scenario"
)

// This file has the other faults that are aimed at the edge of a lease.

// strikeEdge plans the other faults that matter at the edge of a lease.
func (r *measured) strikeEdge() {
	plan := func(client int, kind string, run func() Reason) {
		e := &Entry{Subject: Machine, Name: r.sc.Clients[client].Name, Fault: kind}
		if r.fitsTTL() {
			r.plan(e, priority{tier: edges}, run)
		} else {
			r.add(e).end(RuledOut)
		}
	}
	plan(r.holder, StepBack, r.stepBack)
	for _, client := range r.promisers() {
		if r.sc.Clients[client].Store == "" {
			plan(client, StepAhead, func() Reason { return r.stepAhead(client) })
		}
	}
	if r.first.wrote == 0 && r.first.left > r.cut()+r.scale/2 && r.alone && r.renewal == (callID{}) {
		plan(r.holder, LateRelease, r.releaseLate)
	}
	if r.mark.isSection && r.renewal == (callID{}) {
		plan(r.holder, fault.Shutdown, r.shutDown)
	}
}

// stepBack sets the holder's wall clock back at the anchor. A holder that keeps its deadline on that clock then works on.
func (r *measured) stepBack() Reason {
	t, rival := r.first.unpaused.trial, r.first.unpaused.begins
	if pause := r.latest.pause(); pause != nil && !pause.moves && r.first.last() < rival-r.scale/4 && rival != never {
		t = t.with(*pause, min(rival+4*r.precision()-pause.at, r.settings.LongestPause)) // short work comes just after the rival's
	}
	sc, ok := r.scenario(t)
	stepped, steps := r.withStep(sc, r.holder, r.cut(), -outlastingTTLs*r.scale)
	return r.once(stepped, ok && steps)
}

// stepAhead sets the wall clock of a machine forward at the anchor. If it keeps its promise on that clock, a rival then
// gets in at once.
func (r *measured) stepAhead(client int) Reason {
	sc, ok := r.scenario(starting(trial{rival: absent}, 0)(r.cut()))
	stepped, steps := r.withStep(sc, client, r.cut(), outlastingTTLs*r.scale)
	return r.once(stepped, ok && steps)
}

// shutDown ends the holder's program as it begins to work. It may then give up its lease before it has stopped, so a rival
// asks right after its first requests.
func (r *measured) shutDown() Reason {
	const most = 2
	shutdown := scenario.Fault{Kind: fault.Shutdown, On: r.sc.Clients[r.holder].Name, At: r.begin + r.settling()}
	if r.settings.Allows("restart") {
		shutdown.For = r.sc.Lock.TTL
	}
	long := r.settings.Lengthen(r.sc, shutdown.At+shutdown.For+r.sc.Service.Shutdown)
	sc, ok := r.withFaults(long, shutdown)
	ok = ok && r.settings.Allows(fault.Shutdown)
	if !ok || !r.alone {
		return r.once(sc, ok)
	}
	run := r.try(sc, true)
	if run == nil {
		return OutOfTime
	}
	left := r.mark.handover(run.History, r.holder, shutdown.At, shutdown.At+sc.Service.Shutdown).left
	reactions := slices.DeleteFunc(run.requests(r.holder, r.spared, left-1), func(q request) bool { return q.at() < shutdown.At })
	for _, q := range reactions[:min(len(reactions), most)] {
		lag := r.first.unpaused.begins - r.first.unpaused.rival.starts[0]
		r.try(r.admit(sc, func(sc *scenario.Scenario) {
			start(sc, r.latecomers, max(0, q.answered+r.settling()-max(lag, 0)), FaultsEnd(sc))
		}))
	}
	return Done
}

// releaseLate makes each of the first distinct requests late that a holder sends after the loss of its lease. A release may
// follow the retries of a renewal. It arrives when the holder has got the lease again, and a rival is there. A holder that
// sends none has passed.
func (r *measured) releaseLate() Reason {
	const most = 8
	lost := r.first.left
	long := r.settings.Lengthen(r.sc, lost+(outlastingTTLs+1)*r.scale)
	sc, ok := r.withCuts(long, isolation(&r.sc, r.holder, r.cut(), lost-1, r.spared))
	start(&sc, r.latecomers, min(lost+2*r.scale, FaultsEnd(&sc)), FaultsEnd(&sc))
	run := r.try(sc, ok)
	if run == nil {
		return r.once(sc, ok)
	}
	targets := run.distinctRequests(r.holder, lost)
	if len(targets) == 0 {
		return Done
	}
	strike := func(t Target) Reason { return r.once(r.aimed(sc, &t, fault.LateRequest, outlastingTTLs*r.scale)) }
	for i, t := range targets[1:] {
		e := &Entry{Subject: Machine, Name: r.sc.Clients[r.holder].Name, Fault: LateRelease}
		r.planWithin(i+1 < most, e, priority{tier: edges}, func() Reason { return strike(t) })
	}
	return strike(targets[0])
}

// distinctRequests returns the first request of a client from each call stack, from some time on.
func (r *Run) distinctRequests(client int, from clock.Duration) (targets []Target) {
	seen := map[callID]bool{}
	for n := range r.History.Calls {
		c := &r.History.Calls[n]
		if c.Client != client || clock.Duration(c.At) < from || !event.IsRequest(c) || !isStrikable(r.History, c) {
			continue
		}
		if id := r.idOf(n).byStack(); !seen[id] {
			seen[id] = true
			targets = append(targets, r.target(n))
		}
	}
	return targets
}
