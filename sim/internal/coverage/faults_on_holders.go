package coverage

import (
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// A fault matters most while some client holds a lock: a pause of 20s shows little if the paused client only waits. This
// file finds the faults of a run that have affected a holder. A summary counts them like this:
//
//	scenarios by fault on a holder: loss=12, partition=7, pause=31

// faultsOnHolders returns the classes of faults that affected a client, its messages or a server while that client held
// a lock.
func faultsOnHolders(h *history.History, leases []invariants.Lease) map[string]bool {
	sc, classes := &h.Scenario, map[string]bool{}
	clients, _ := sc.Machines()
	unused := event.UnusedServers(h) // by a holder, which needs no user either
	for _, c := range sc.Clients {
		if c.User {
			unused = append(unused, c.Name)
		}
	}
	addFault := func(class, client string, from, to int64) { // without a client, it affects them all
		hit := func(l invariants.Lease) bool {
			return (client == "" || client == l.Client) && from <= min(l.TrustEnds, h.End) && l.Granted < to
		}
		if !classes[class] && slices.ContainsFunc(leases, hit) {
			classes[class] = true
		}
	}
	for _, f := range sc.Faults {
		from, to := int64(f.At), int64(f.At+max(f.For, 1))
		switch onClient := slices.Contains(clients, f.On); {
		case onClient && f.Kind == fault.Crash:
			addFault("client-crash", f.On, from, to)
		case onClient:
			addFault(f.Kind, f.On, from, to)
		case !slices.Contains(unused, f.On):
			addFault("server-"+f.Kind, "", from, to)
		}
	}
	for _, cut := range sc.Network.Cuts {
		isUsed := func(name string) bool { return !slices.Contains(unused, name) }
		if !slices.ContainsFunc(cut.From, isUsed) || !slices.ContainsFunc(cut.To, isUsed) {
			continue
		}
		class, to := "partition", int64(cut.At+cut.For)
		if cut.For == 0 {
			class, to = "cut", scenario.Never
		}
		for _, machine := range cutOff(sc, cut) {
			addFault(class, machine, int64(cut.At), to)
		}
	}
	for i := range h.All {
		e := &h.All[i]
		if message := e.Kind == history.Sent || e.Kind == history.Answered; message && event.IsLost(e) {
			addFault("loss", clients[e.Client], e.At, e.At+1)
		}
	}
	return classes
}

// cutOff returns the machines that a cut parts from a server or a host.
func cutOff(sc *scenario.Scenario, cut network.Cut) []string {
	_, serving := sc.Machines()
	serving = append(serving, sc.Hosts()...)
	if slices.ContainsFunc(cut.To, func(name string) bool { return slices.Contains(serving, name) }) {
		return cut.From
	}
	return cut.To
}
