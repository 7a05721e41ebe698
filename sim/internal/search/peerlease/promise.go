package peerlease

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// A promise is one call of Process.Promises, by which a voter has granted or renewed the lease of another machine.
type promise struct {
	run    *outcome.Outcome // the passing run in which the call was made
	key    string           // the name of the lease
	holder int              // the client that the voter backs, as an index into Scenario.Clients
	length clock.Duration   // on the voter's clock

	// at is one nanosecond after the call, in true time. Faults that begin then leave the run unchanged up to the
	// promise. The holder has sent its request, and has not yet got the reply.
	at clock.Duration
}

// promisesIn returns the promises on which some lease of the run depends, in the order of time. It leaves out those of the
// recovery period, in which no fault may begin.
func promisesIn(run *outcome.Outcome) []promise {
	leases := map[string][]invariants.Lease{} // by key
	for _, lease := range invariants.PromisedLeases(&run.Verdict) {
		leases[lease.Key] = append(leases[lease.Key], lease)
	}
	if len(leases) == 0 {
		return nil
	}
	recoveryBegins := rules.RecoveryFrom(&run.Scenario)

	var promises []promise
	for i := range run.History.All {
		e := &run.History.All[i]
		if e.At >= recoveryBegins {
			break
		}
		p, ok := promiseOf(run, e)
		if !ok || !slices.ContainsFunc(leases[p.key], p.backs) {
			continue
		}
		// Several voters often answer in the same instant, and they would all give the same experiment.
		if len(promises) == 0 || promises[len(promises)-1] != p {
			promises = append(promises, p)
		}
	}
	return promises
}

// promiseOf returns the promise that an event records. It reports false for any other event, for a promise that is taken
// back or is made to nobody, and for a candidate's vote for itself.
func promiseOf(run *outcome.Outcome, e *history.Event) (promise, bool) {
	if e.Kind != history.Promised || event.PromisedFor(e) == 0 {
		return promise{}, false
	}
	name := run.History.Text(e.Owner)
	holder := slices.IndexFunc(run.Scenario.Clients, func(c scenario.Client) bool { return c.Name == name })
	if holder < 0 || holder == int(e.Client) {
		return promise{}, false
	}
	return promise{
		run:    run,
		key:    run.History.Text(e.Key),
		holder: holder,
		length: clock.Duration(event.PromisedFor(e)),
		at:     clock.Duration(e.At + 1),
	}, true
}

func (p promise) holderName() string { return p.run.Scenario.Clients[p.holder].Name }

// isAbout reports whether a lease has the promise's key and holder.
func (p promise) isAbout(lease invariants.Lease) bool {
	return lease.Key == p.key && lease.Client == p.holderName()
}

// backs reports whether the holder had the lease at some time during the promise.
func (p promise) backs(lease invariants.Lease) bool {
	overlaps := lease.Granted < int64(p.at+p.length) && int64(p.at) <= lease.TrustEnds
	return p.isAbout(lease) && overlaps
}

// voters returns the other clients that vote on the lease, as indexes into Scenario.Clients. It also reports whether a
// server votes, as a fake of a lease service does.
func (p promise) voters() (peers []int, includesServer bool) {
	sc := &p.run.Scenario
	for _, vote := range p.run.Verdict.Promises {
		if vote.Key != p.key {
			continue
		}
		// Node numbers all machines: first the servers, then the resources, and then the clients.
		if vote.Node < len(sc.Nodes) {
			includesServer = true
		}
		client := vote.Node - sc.PlaceOf(0)
		if client >= 0 && client != p.holder && !slices.Contains(peers, client) {
			peers = append(peers, client)
		}
	}
	return peers, includesServer
}

// voteRequests returns the requests that the holder sent last before the promise, newest first. There are several if it
// asked several voters in one instant.
func (p promise) voteRequests() []target.Target {
	h := p.run.History
	step := p.step()
	var requests []target.Target
	for i := range slices.Backward(h.Calls) {
		call := &h.Calls[i]
		if call.Client != p.holder || call.Step > step || !event.IsRequest(call) {
			continue
		}
		if len(requests) == 0 || call.At == requests[0].At {
			requests = append(requests, target.New(p.run.Scenario, h, i))
		}
	}
	return requests
}

// step returns the step of the promise in the history, counted from 1. The time alone would not tell which requests came
// before the promise: without latency, the holder may get the grant and send its next request in the same instant.
func (p promise) step() int {
	events := p.run.History.All
	for i := range events {
		if events[i].At >= int64(p.at) {
			return i
		}
		if other, ok := promiseOf(p.run, &events[i]); ok && other == p {
			return i + 1
		}
	}
	return len(events)
}

// askedAt returns the instant just after those requests.
func (p promise) askedAt() clock.Duration {
	if requests := p.voteRequests(); len(requests) > 0 {
		return requests[0].SentAt() + 1
	}
	return p.at
}

// A leaseEnd has the two instants, in true time, from which a drift margin follows.
type leaseEnd struct {
	holderStops  int64 // the holder no longer believes that it has the lease
	rivalMayLead int64 // so many promises have expired that a rival could get a majority
}

func (e leaseEnd) margin() clock.Duration { return clock.Duration(e.rivalMayLead - e.holderStops) }

// tightestEnd reads the run of an experiment. Of the leases that the promise backs, it returns the end with the smallest
// margin. It reports false if there is no such lease, or no run.
func (p promise) tightestEnd(run *outcome.Outcome) (tightest leaseEnd, found bool) {
	if run == nil {
		return leaseEnd{}, false
	}
	for _, lease := range invariants.PromisedLeases(&run.Verdict) {
		if !p.backs(lease) || lease.ExclusionEnds == scenario.Never {
			continue
		}
		end := leaseEnd{holderStops: lease.TrustEnds, rivalMayLead: lease.ExclusionEnds}
		if hasDeadline(lease) {
			end.holderStops = lease.Deadline // with more work to do, the holder would have gone on until then
		}
		if !found || end.margin() < tightest.margin() {
			tightest, found = end, true
		}
	}
	return tightest, found
}

// IsBrief reports whether a lease is a critical section that ended by itself within half of the TTL. Such a section doesn't
// show when its holder would have stopped, so this package can't measure it.
func IsBrief(run *outcome.Outcome, lease invariants.Lease) bool {
	return !hasDeadline(lease) && lease.TrustEnds-lease.Granted <= int64(run.Scenario.Lock.TTL/2)
}

// hasDeadline reports whether the holder has said when it will stop, as Process.Holds does.
func hasDeadline(lease invariants.Lease) bool { return !arith.IsEndless(lease.Deadline) }
