package space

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

// checkHosts lets a scenario check their names.
func (sp *Space) checkHosts() error {
	if len(sp.hosts) == 0 {
		return nil
	}
	sc := scenario.Plain(sp.clients[1], min(max(sp.nodes[1], 1), 26))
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

// hosts draws the hosts and what happens to them. It comes after all else, so that they change nothing for the others.
func (d *draft) hosts() {
	for _, name := range d.sp.hosts {
		if slices.Contains(d.sp.users, name) {
			d.user(name)
			continue
		}
		c := scenario.Client{Name: name, Host: true, Store: d.sp.stores[name], Clock: d.startClock(name)}
		c.Clock.Rate = d.clientRate(name)
		for _, class := range []string{fault.Pause, "death", fault.Shutdown, fault.Reset, fault.Step} {
			d.strikeHost(class, &c)
		}
		d.cutOffHost(name)
		if c.Store != "" && d.sp.allowsAimed(fault.LateCommit) && d.has(fault.LateCommit, 3) {
			d.lateCommits(name + "." + fault.LateCommit)
		}
		d.sc.Clients = append(d.sc.Clients, c)
	}
}

// user draws a user, which has an exact clock, and what happens to its requests.
func (d *draft) user(name string) {
	c := scenario.Client{Name: name, Host: true, User: true}
	d.strikeHost(fault.Reset, &c)
	d.cutOffHost(name)
	if label := name + ".message"; d.sp.service && d.has("message", 2) && d.happens(label, 4) {
		a := d.anyMessage(label)
		a.On, a.From = name, pick(d, label+".from", a.From, 0) // it may be done long before any other instant
		d.sc.Aimed = append(d.sc.Aimed, a)
	}
	d.sc.Clients = append(d.sc.Clients, c)
}

// cutOffHost may part a host from one client for a while.
func (d *draft) cutOffHost(name string) {
	if label := name + ".partition"; d.has("partition", 4) && d.happens(label, 4) {
		cut := network.Cut{From: []string{d.client(label)}, To: []string{name}}
		d.sc.Network.Cuts = append(d.sc.Network.Cuts, d.forAWhile(label, cut))
	}
}

// lateCommits draws a few. Many are a client's first, because its code may be done long before any other instant.
func (d *draft) lateCommits(label string) {
	for i := range d.Int(label+".count", 1, 3) {
		label := fmt.Sprint(label, ".", i)
		from := pick(d, label+".from", d.instant(label), 0)
		d.sc.Aimed = append(d.sc.Aimed, scenario.Aimed{Kind: fault.LateCommit, On: d.client(label), From: from, For: d.length(label)})
	}
}

func (d *draft) strikeHost(class string, c *scenario.Client) {
	label, ends := class+"."+c.Name, class == "death" || class == fault.Shutdown
	if !d.has(class, 3) || !d.happens(label, 4) {
		return
	}
	if ends && !d.sp.hostsEnd() {
		return
	}
	if class == fault.Pause && d.sp.pauses != nil {
		return
	}
	f := d.fault(label, class, &scenario.Node{Name: c.Name, Clock: c.Clock}, d.instant(label))
	if ends {
		f.For = d.length(label) // a host always starts again
	}
	d.sc.Faults = append(d.sc.Faults, f)
}

// peersOf returns the machines other than servers that a client may talk to. Older spaces part no two clients.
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
