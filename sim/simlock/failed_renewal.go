package simlock

import (
	"errors"
	"slices"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// failedRenewal lets all requests of a holder fail around its first renewal, which a trial has found. One failed request
// would not do, because drivers repeat it without telling the lock. The errors end halfway to the next renewal, or to the
// expiry.
func failedRenewal(t *testing.T, l Lock) ([]experiment, error) {
	const held, when = 3 * oneTTL, "after one failed renewal"
	owner := func(c *client) {
		c.withFreeLock("at first", func(h *holding) {
			h.retriesOnce = true
			h.mustKeep(held, when)
		})
	}
	rival := func(c *client) {
		c.at(oneTTL + oneTTL/4)
		c.compete(oneTTL+held, when)
	}
	e := l.scripted(script{length: held + 2*oneTTL, roles: []role{owner, rival, patientRival(oneTTL+oneTTL/4, held, when)}})
	faultFree := l.try(t, e, 0)
	if len(faultFree.Lacking) > 0 { // the search reports that
		return []experiment{e}, nil
	}
	if faultFree.Failed() {
		return nil, errors.New("the lease does not last even without a fault")
	}
	renewals := l.renewalsIn(faultFree.History, oneTTL+held)
	if len(renewals) < 2 {
		return nil, errors.New("the holder has made no renewals: the adapter needs AutoRenews or Lease.Renew")
	}
	interval := renewals[1] - renewals[0]
	from := renewals[0] - min(interval, renewals[0]-l.TTL)/4
	to := renewals[0] + max(min(interval, l.TTL-interval)/2, l.duration(promptly))
	e.space = e.space.Edit(func(sc *sim.Scenario) { failRequests(sc, clock.Duration(from), clock.Duration(to-from)) })
	return []experiment{e}, nil
}

// renewalsIn returns when c1 has begun each renewal of the lease that it holds from oneTTL until an instant. If it is
// known which requests write, the others are taken for pings.
func (l Lock) renewalsIn(h *history.History, until percent) (renewals []time.Duration) {
	requests := slices.DeleteFunc(slices.Clone(h.Calls), func(c history.Call) bool {
		at := time.Duration(c.At)
		isWhileHeld := l.duration(oneTTL+promptly) < at && at < l.duration(until)
		return h.Scenario.Clients[c.Client].Name != "c1" || !event.IsMessage(&c) || !isWhileHeld
	})
	mayOnlyRead := func(c history.Call) bool { return c.Access.Writes.IsEmpty() }
	if writes := slices.DeleteFunc(slices.Clone(requests), mayOnlyRead); len(writes) > 0 {
		requests = writes
	}
	for _, c := range requests {
		if at := time.Duration(c.At); len(renewals) == 0 || at-renewals[len(renewals)-1] > l.duration(promptly) {
			renewals = append(renewals, at)
		}
	}
	return renewals
}

// failRequests gives c1 an error at once for each request during some time. Redis keeps its connections, so that go-redis
// does not outwait the errors in its attempts to dial.
func failRequests(sc *sim.Scenario, at, length clock.Duration) {
	for _, server := range sc.Nodes {
		sc.Faults = append(sc.Faults, scenario.Fault{Kind: fault.Loading, On: server.Name, At: at, For: length})
	}
	if hosts := sc.Hosts(); len(hosts) > 0 {
		sc.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: hosts, At: at, For: length, Refuse: true}}
	}
}
