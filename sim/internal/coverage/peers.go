package coverage

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// Some leases are no key in Redis: peers vote for a leader, or a fake or a host grants the lease. This file notes whom the
// clients call, which shows where their lease may come from.
//
// Say c1, c2 and c3 elect a leader, and the space never cuts one of them off from the others. The leader can then always renew
// in time, and even a lease without any allowance for drift would pass. So the test gets the warning no-partition:
//
//	This space never cuts a client off from its peers. So a holder may always renew its lease in time, …

var peerAnalyzer = analyzer{
	add: func(c *Coverage, r run) { c.Peers.addPeers(r) },
	join: func(c, other *Coverage) {
		for pattern, length := range other.Peers.ShortestPromise {
			c.Peers.notePromise(pattern, length)
		}
	},
	warnings: func(c *Coverage) Warnings { return partitionWarnings(c.lacksPartition(), c.Service) },
}

// peerUse sums up random and aimed runs. A peer is a client that is no host. The requests of simulated users don't count.
type peerUse struct {
	CallsPeers bool `json:"calls_peers,omitzero"` // a client has sent something to another client
	CallsFakes bool `json:"calls_fakes,omitzero"` // or to a fake, or to a host that is no store
	CallsStore bool `json:"calls_store,omitzero"` // or to Redis or a store
	HasVoters  bool `json:"has_voters,omitzero"`  // a client or a host has granted a lease with p.Promises

	KeepsPeersLinked bool `json:"keeps_peers_linked,omitzero"` // a scenario is from a space that never parts two clients
	HasPartedPeers   bool `json:"parted_peers,omitzero"`       // such a scenario has parted two all the same, by an edit

	Splits int `json:"splits,omitzero"` // runs with a partition that leaves each peer a link to some other peer

	// ShortestPromise has the length of the shortest promise to a holder, by the pattern of its key.
	ShortestPromise map[string]clock.Duration `json:"shortest_promise,omitzero" join:"-"`
}

func (c *peerUse) addPeers(r run) {
	h := r.History
	if h == nil || !r.HasWorkload {
		return
	}
	var inRun peerUse
	for i := range h.Calls {
		inRun.addCall(h, &h.Calls[i])
	}
	inRun.Splits = oneIf(inRun.CallsPeers && splitsPeers(&r.Scenario))
	addTo(c, &inRun) // adds the count, and sets each flag that the run has set
	if len(r.Verdict.Promises) > 0 {
		for key, length := range invariants.PromiseLengths(h) {
			c.notePromise(target.NamePattern(key), length)
		}
	}
	for _, p := range r.Verdict.Promises {
		isOfFake := p.Node < len(h.Scenario.Nodes) // fakes run on servers, which are numbered before clients
		c.HasVoters = c.HasVoters || !isOfFake
	}
	if !c.CallsPeers && !c.HasVoters {
		return
	}
	if sp := r.anySpace(); sp != nil && !(sp.IsService && sp.Allows("partition")) {
		c.KeepsPeersLinked = true
		c.HasPartedPeers = c.HasPartedPeers || partsPeers(&r.Scenario)
	}
}

// addCall notes whom a request goes to.
func (c *peerUse) addCall(h *history.History, call *history.Call) {
	caller := &h.Scenario.Clients[call.Client]
	if !event.IsRequest(call) || caller.User || event.StaysOnMachine(h, call) {
		return
	}
	switch {
	case event.IsToFake(call):
		c.CallsFakes = true
	case !call.ToPeer || event.IsToStore(h, call):
		c.CallsStore = true
	case event.Callee(h, call).User: // it grants no lease
	case event.Callee(h, call).Host:
		c.CallsFakes = true
	case !caller.Host:
		c.CallsPeers = true
	}
}

func (c *peerUse) notePromise(pattern string, length clock.Duration) {
	if c.ShortestPromise == nil {
		c.ShortestPromise = map[string]clock.Duration{}
	}
	c.ShortestPromise[pattern] = min(length, cmp.Or(c.ShortestPromise[pattern], length))
}

// peersAmong counts the machines with these names that are clients and no hosts.
func peersAmong(sc *scenario.Scenario, names []string) (n int) {
	for _, c := range sc.Clients {
		n += oneIf(!c.Host && slices.Contains(names, c.Name))
	}
	return n
}

// partsPeers reports whether a scenario has a partition between two peers.
func partsPeers(sc *scenario.Scenario) bool {
	return slices.ContainsFunc(sc.Network.Cuts, func(cut network.Cut) bool {
		return peersAmong(sc, cut.From) > 0 && peersAmong(sc, cut.To) > 0
	})
}

// splitsPeers reports whether a scenario has a partition between peers that leaves each of them a link to some other peer.
func splitsPeers(sc *scenario.Scenario) bool {
	others := len(sc.Clients) - len(sc.Hosts()) - 1
	return slices.ContainsFunc(sc.Network.Cuts, func(cut network.Cut) bool {
		from, to := peersAmong(sc, cut.From), peersAmong(sc, cut.To)
		return min(from, to) > 0 && max(from, to) < others
	})
}

// lacksPartition reports whether the clients grant each other a lease, and no holder was ever cut off from its voters.
func (c *Coverage) lacksPartition() bool {
	if !c.Peers.KeepsPeersLinked || c.Peers.HasPartedPeers || c.IsInSuite { // the user of a suite can't change the space
		return false
	}
	// Clients that do exclusive work and call only each other can have their lease from nowhere else.
	callsOnlyPeers := c.Peers.CallsPeers && !c.Peers.CallsFakes && !c.Peers.CallsStore
	hasExclusiveWork := c.Marks.HasMarks() || c.Locks.UsesHolds
	return c.Peers.HasVoters || callsOnlyPeers && hasExclusiveWork
}

func partitionWarnings(lacksPartition, isService bool) (w Warnings) {
	advice := "Start from the space sim.Service() instead, with Nodes(0, 0) if the code needs no server, " +
		"and keep your other settings."
	if isService {
		advice = `Add With("partition") to the space.`
	}
	w.AddIf(lacksPartition, rules.NoPartition, "This space never cuts a client off from its peers. So a holder "+
		"may always renew its lease in time, and a lease without any allowance for drift could pass. %s", advice)
	return w
}
