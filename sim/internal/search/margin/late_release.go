package margin

import (
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome/target"
)

// This file has the follow-ups in which a release arrives when its lease has passed on.

// releaseLate makes each of the first distinct requests late that a holder sends after the loss of its lease. A release may
// follow the retries of a renewal. It arrives when the holder has got the lease again, and a rival is there. A holder that
// sends none has passed.
func (r *cutResult) releaseLate() (_ searchplan.Reason, more []FollowUp) {
	const most = 8 // requests. Each costs a long run, and a time budget tries the others
	lost := r.entry.leftAt
	long := r.settings.Lengthen(r.sc, lost+(target.OutlastingTTLs+1)*r.scale)
	sc, ok := r.WithCuts(long, target.Isolation(&r.sc, r.holder, r.cut(), lost-1, r.reachableHosts))
	start(&sc, r.lateStarters, min(lost+2*r.scale, target.FaultsEnd(&sc)), target.FaultsEnd(&sc))
	run := r.try(sc, ok)
	if run == nil {
		return r.testbed.Once(sc, ok), nil
	}
	targets := run.DistinctRequests(r.holder, lost)
	if len(targets) == 0 {
		return searchplan.OK, nil
	}
	inject := func(t target.Target) searchplan.Reason {
		return r.testbed.Once(r.WithAimed(sc, &t, fault.LateRequest, target.OutlastingTTLs*r.scale))
	}
	for i, t := range targets[1:] {
		e := &searchplan.Entry{Subject: searchplan.Machine, Name: r.sc.Clients[r.holder].Name, Fault: searchplan.LateRelease}
		injectLater := func() (searchplan.Reason, []FollowUp) { return inject(t), nil }
		more = append(more, FollowUp{Entry: e, Run: injectLater, IsBeyondCap: i+1 >= most})
	}
	return inject(targets[0]), more
}

// releaseInsideNextWork delays the first request after the holder's work, which is its release, until the lease has expired and
// the holder works again. A rival asks right then. Short work is not hit by a delay of any fixed length.
func (r *cutResult) releaseInsideNextWork() searchplan.Reason {
	if len(r.workEnds) == 0 {
		return searchplan.OK
	}
	i := slices.IndexFunc(r.requests, func(q request) bool { return q.SentAt() >= r.workEnds[0] && !event.IsPing(&q.Call) })
	if i < 0 {
		return searchplan.OK
	}
	release, longest := &r.requests[i].Target, target.OutlastingTTLs*r.scale
	long := r.settings.Lengthen(r.sc, release.SentAt()+longest+r.scale).Clone()
	start(&long, r.lateStarters, target.FaultsEnd(&long))
	sc, ok := r.WithAimed(long, release, fault.LateRequest, longest)
	run := r.try(sc, ok)
	if run == nil {
		return r.testbed.Once(sc, ok)
	}
	const nobody = -1 // so that each client counts as a rival
	next := r.work.timesIn(run.History, nobody, release.SentAt()+1, release.SentAt()+longest).rivalEnters
	if next == never {
		return searchplan.OK
	}
	lag := max(0, r.entry.unpaused.rivalEnters-r.entry.unpaused.rival.starts[0])
	arrives := next + r.connectTime()
	start(&long, r.lateStarters, max(0, arrives+2*r.connectTime()-lag), target.FaultsEnd(&long))
	return r.testbed.Once(r.WithAimed(long, release, fault.LateRequest, arrives-release.SentAt()))
}
