package cluster

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// An aimedFailover waits for the server to send a reply. Only then has the server surely executed the request, which may
// have waited for a pause to end, or in a blocking command.
type aimedFailover struct {
	reply network.Message
	after clock.Duration
}

// awaitFailover lets the failover that has hit the client last wait for a reply.
func (c *Client) awaitFailover(reply network.Message) {
	for _, s := range slices.Backward(c.cluster.History.Injections) {
		if s.Kind == fault.FailoverAfter && s.On == c.Conf.Name {
			c.cluster.failovers = append(c.cluster.failovers, aimedFailover{reply, s.For})
			return
		}
	}
}

// failOverAfter queues the failover that waits for a message, if there is one. It undoes the writes from this instant on.
// Faults come first among the events of an instant, so even a request that arrives together with the lost write finds it gone.
func (c *Cluster) failOverAfter(sent network.Message) {
	i := slices.IndexFunc(c.failovers, func(f aimedFailover) bool { return f.reply == sent })
	if i < 0 {
		return
	}
	after, server := c.failovers[i].after, c.Servers[sent.Node].real
	c.failovers = slices.Delete(c.failovers, i, i+1)
	at := c.Now + int64(after)
	if at >= rules.RecoveryFrom(&c.Scenario) || c.Servers[server].Down.Contains(at) {
		return
	}
	f := scenario.Fault{Kind: fault.Failover, On: c.Scenario.Nodes[server].Name, At: clock.Duration(at), By: after + 1}
	c.plan(c.addFault(f), &f)
}
