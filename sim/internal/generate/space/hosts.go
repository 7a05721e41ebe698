package space

// A host is a machine that runs a program of its own, which the clients dial. With sim.Service().Hosts("payments"), a
// scenario may have, besides all that it has without the host:
//
//	"payments" crashes at 12 s, and restarts 4 s later
//	c2 cannot reach "payments" from 31 s to 40 s
//
// A host never stays down, because no service could recover from that. Two kinds of hosts are special. A database may also
// commit late. A user only makes requests, so only its connections and messages fail.

import (
	"fmt"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// Hosts is documented in package sim.
func (sp Space) Hosts(names ...string) Space {
	for _, name := range names {
		sp.hosts = including(sp.hosts, name)
	}
	return sp
}

// checkHosts refuses a name that a scenario would refuse, such as that of a client or server.
func (sp *Space) checkHosts() error {
	if len(sp.hosts) == 0 {
		return nil
	}
	const lettered = 26 // servers are called A to Z
	sc := scenario.Plain(sp.clients[1], min(max(sp.nodes[1], 1), lettered))
	for _, name := range sp.hosts {
		sc.Clients = append(sc.Clients, scenario.Client{Name: name, Host: true})
		if err := sc.Check(); err != nil {
			return fmt.Errorf("the host %.40q: %w", name, err)
		}
	}
	return nil
}

// hostsEnd reports whether hosts may crash and be shut down. They must start again then.
func (sp *Space) hostsEnd() bool { return sp.service && sp.allows(restartClass) && !sp.durable }

// hosts draws the hosts and their faults. It comes after the faults of the other machines, so that adding a host leaves
// those as they were.
func (d *draft) hosts() {
	for _, name := range d.sp.hosts {
		h := hostDraft{draft: d, host: scenario.Client{Name: name, Host: true}}
		if slices.Contains(d.sp.users, name) {
			h.drawUser()
		} else {
			h.drawProgram()
		}
		d.sc.Clients = append(d.sc.Clients, h.host)
	}
}

// A hostDraft draws one host, and adds its faults to the scenario. If the scenario has a class of faults, each host gets such
// a fault in 4 of 8 cases.
type hostDraft struct {
	*draft
	host scenario.Client
}

// drawProgram draws a host that serves requests.
func (h *hostDraft) drawProgram() {
	name := h.host.Name
	h.host.Store = h.sp.stores[name]
	h.host.Clock = h.startClock(name)
	h.host.Clock.Rate = h.clientRate(name)
	for _, class := range []string{fault.Pause, "death", fault.Shutdown, fault.Reset, fault.Step} {
		h.mayAddFault(class)
	}
	h.mayAddPartition()
	if isDatabase := h.host.Store != ""; isDatabase && h.sp.allowsAimed(fault.LateCommit) && h.has(fault.LateCommit, 3) {
		h.addLateCommits()
	}
}

// drawUser draws a host that only makes requests. Its clock is exact.
func (h *hostDraft) drawUser() {
	h.host.User = true
	h.mayAddFault(fault.Reset)
	h.mayAddPartition()
	if label := h.host.Name + ".message"; h.sp.service && h.has("message", 2) && h.happens(label, 4) {
		a := h.anyMessage(label)
		a.On = h.host.Name
		a.From = pick(h, label+".from", a.From, 0) // often its first request, because a user may be done early
		h.sc.Aimed = append(h.sc.Aimed, a)
	}
}

func (h *hostDraft) mayAddFault(class string) {
	label := class + "." + h.host.Name
	if !h.has(class, 3) || !h.happens(label, 4) {
		return
	}
	endsProgram := class == "death" || class == fault.Shutdown
	if endsProgram && !h.sp.hostsEnd() {
		return
	}
	if class == fault.Pause && h.sp.pauses != nil { // Pauses is for clients alone
		return
	}
	f := h.fault(label, class, &scenario.Node{Name: h.host.Name, Clock: h.host.Clock}, h.instant(label))
	if endsProgram {
		f.For = h.length(label) // the time until it restarts
	}
	h.sc.Faults = append(h.sc.Faults, f)
}

// mayAddPartition may separate the host from one client for a while.
func (h *hostDraft) mayAddPartition() {
	if label := h.host.Name + ".partition"; h.has("partition", 4) && h.happens(label, 4) {
		cut := network.Cut{From: []string{h.client(label)}, To: []string{h.host.Name}}
		h.sc.Network.Cuts = append(h.sc.Network.Cuts, h.forAWhile(label, cut))
	}
}

// addLateCommits delays one to three commits. Many are a client's first, because its code may be done early.
func (h *hostDraft) addLateCommits() {
	prefix := h.host.Name + "." + fault.LateCommit
	for i := range h.Int(prefix+".count", 1, 3) {
		label := fmt.Sprint(prefix, ".", i)
		from := pick(h, label+".from", h.instant(label), 0)
		late := scenario.Aimed{Kind: fault.LateCommit, On: h.client(label), From: from, For: h.length(label)}
		h.sc.Aimed = append(h.sc.Aimed, late)
	}
}

// peersOf returns the machines other than servers that a client may talk to: the hosts, and in a service the other clients.
func (d *draft) peersOf(client string) []string {
	var others []string
	if d.sp.service {
		others, _ = d.sc.Machines()
	}
	return append(slices.DeleteFunc(others, func(name string) bool { return name == client }), d.sp.hosts...)
}

func isHost(sc *scenario.Scenario, name string) bool { return slices.Contains(sc.Hosts(), name) }

func isServer(sc *scenario.Scenario, name string) bool {
	return slices.ContainsFunc(sc.Nodes, func(n scenario.Node) bool { return n.Name == name })
}
