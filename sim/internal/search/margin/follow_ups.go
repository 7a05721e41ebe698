package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// A measurement only partitions and delays the holder. But it finds out when the lease begins and ends, so other faults
// can then be aimed at those moments. This file lists them, and the search runs them after the measurement. Each looks
// for one mistake:
//
//	the holder's wall clock steps back        it keeps its deadline on that clock
//	the wall clock of a grantor steps ahead   that host or peer keeps the lease on its wall clock
//	renewals are refused at once              the holder takes an error for a renewal
//	a release arrives late                    it frees a later lease
//	the holder shuts down as its work begins  it releases its lease while the work still runs
//
// If that work is short, only this stage finds the last mistake: see TestEachStageFindsItsBug.

// A FollowUp is a fault that needs what a measurement has found, such as the end of the lease.
type FollowUp struct {
	Entry *searchplan.Entry

	// Run tries the fault, and may find further ones. It is nil if the entry has ended already.
	Run func() (_ searchplan.Reason, more []FollowUp)

	IsBeyondCap bool // only a search with a time budget should try it
}

// followUps returns the faults that are aimed at the lease of a cut point.
func (r *cutResult) followUps() (list []FollowUp) {
	add := func(client int, kind string, run func() (searchplan.Reason, []FollowUp)) {
		f := FollowUp{Entry: &searchplan.Entry{Subject: searchplan.Machine, Name: r.sc.Clients[client].Name, Fault: kind}, Run: run}
		if !r.fitsTTL() {
			f.Entry.End(searchplan.RuledOut)
			f.Run = nil
		}
		list = append(list, f)
	}
	add(r.holder, searchplan.StepBack, func() (searchplan.Reason, []FollowUp) { return r.stepBack(), nil })
	if r.isRenewal() {
		add(r.holder, searchplan.Outage, func() (searchplan.Reason, []FollowUp) { return r.refuseRenewals(), nil })
	}
	for _, client := range r.grantors() {
		if r.sc.Clients[client].Store == "" {
			add(client, searchplan.StepAhead, func() (searchplan.Reason, []FollowUp) { return r.stepAhead(client), nil })
		}
	}
	if r.entry.lastWrite == 0 && r.entry.leftAt > r.cut()+r.scale/2 && r.alone && !r.isRenewal() {
		add(r.holder, searchplan.LateRelease, r.releaseLate)
	}
	if r.work.IsSection && r.alone && !r.isRenewal() {
		add(r.holder, searchplan.LateRelease, func() (searchplan.Reason, []FollowUp) { return r.releaseInsideNextWork(), nil })
	}
	if r.work.IsSection && !r.isRenewal() {
		add(r.holder, fault.Shutdown, func() (searchplan.Reason, []FollowUp) { return r.shutDown(), nil })
	}
	return list
}

// stepBack sets the holder's wall clock back at the cut point, and in another run while its last request is in flight. A holder that
// keeps its deadline on that clock then works on, and so does one that only times the request with it.
func (r *cutResult) stepBack() searchplan.Reason {
	t, rival := r.entry.unpaused.trial, r.entry.unpaused.rivalEnters
	isShort := r.entry.holderExits() < rival-r.scale/4 && rival != never
	if pause := r.exit.pause(); pause != nil && !pause.movesCut && isShort {
		t = t.with(*pause, min(rival+4*r.precision()-pause.at, r.settings.LongestPause)) // short work comes just after the rival's
	}
	sc, ok := r.scenario(t)
	for _, at := range []clock.Duration{r.cut(), max(0, r.lastAnswered-1)} {
		stepped, isAllowed := r.WithStep(sc, r.holder, at, -target.OutlastingTTLs*r.scale)
		if why := r.testbed.Once(stepped, ok && isAllowed); why != searchplan.OK {
			return why
		}
	}
	return searchplan.OK
}

// refuseRenewals lets the holder's requests fail at once from the cut point on. In the measurement they only time out, which may
// come too late for a holder that takes an error for a renewal.
func (r *cutResult) refuseRenewals() searchplan.Reason {
	sc, ok := r.scenario(r.entry.unpaused.trial)
	refusing, refuses := r.Admit(sc, func(sc *scenario.Scenario) {
		for i := range sc.Network.Cuts {
			sc.Network.Cuts[i].Refuse = true
		}
	})
	return r.testbed.Once(refusing, ok && refuses)
}

// stepAhead sets the wall clock of a machine forward at the cut point. If it keeps the lease on that clock, a rival then
// gets in at once.
func (r *cutResult) stepAhead(client int) searchplan.Reason {
	sc, ok := r.scenario(starting(trial{rival: unmovedRivals}, 0)(r.cut()))
	stepped, isAllowed := r.WithStep(sc, client, r.cut(), target.OutlastingTTLs*r.scale)
	return r.testbed.Once(stepped, ok && isAllowed)
}

// shutDown ends the holder's program as it begins to work. It may then give up its lease before it has stopped, so a rival
// asks right after its first requests.
func (r *cutResult) shutDown() searchplan.Reason {
	const most = 2 // requests after the shutdown. Each costs a run, and a release comes early
	shutdown := scenario.Fault{Kind: fault.Shutdown, On: r.sc.Clients[r.holder].Name, At: r.workBegins + r.connectTime()}
	if r.settings.Allows("restart") {
		shutdown.For = r.sc.Lock.TTL
	}
	long := r.settings.Lengthen(r.sc, shutdown.At+shutdown.For+r.sc.Service.Shutdown)
	sc, ok := r.WithFaults(long, shutdown)
	ok = ok && r.settings.Allows(fault.Shutdown)
	if !ok || !r.alone {
		return r.testbed.Once(sc, ok)
	}
	run := r.try(sc, true)
	if run == nil {
		return searchplan.OutOfTime
	}
	left := r.work.timesIn(run.History, r.holder, shutdown.At, shutdown.At+sc.Service.Shutdown).leftAt
	requests := answeredRequests(run, r.holder, r.reachableHosts, left-1)
	reactions := slices.DeleteFunc(requests, func(q request) bool { return q.SentAt() < shutdown.At })
	for _, q := range reactions[:min(len(reactions), most)] {
		lag := r.entry.unpaused.rivalEnters - r.entry.unpaused.rival.starts[0]
		r.try(r.Admit(sc, func(sc *scenario.Scenario) {
			start(sc, r.lateStarters, max(0, q.answered+r.connectTime()-max(lag, 0)), target.FaultsEnd(sc))
		}))
	}
	return searchplan.OK
}
