package tcp

import (
	"driftlock/sim/cluster"
	"driftlock/sim/draw"
	"driftlock/sim/history"
)

// Balance returns the client to which a load balancer hands the next connection of a machine. The seed picks among those
// that listen on the port. If none does, it picks among those that are up, so that the connection is refused.
func (n *Network) Balance(from *cluster.Client, port int) (client int) {
	var listening, up, down []int
	for id, conf := range n.cluster.Scenario.Clients {
		c := n.cluster.Current(id)
		switch l := n.listeners[binding{c, port}]; {
		case conf.Host:
		case c.Dead:
			down = append(down, id)
		case l == nil || l.Local.IP.IsLoopback():
			up = append(up, id)
		default:
			listening = append(listening, id)
		}
	}
	n.balanced[from.ID]++
	label := history.Hash(0).Text("load balancer of " + from.Conf.Name) // its number changes if shrinking removes a client
	key := draw.Key(n.cluster.Scenario.Seed, draw.Choice, uint64(label), n.balanced[from.ID], 0)
	for _, ids := range [][]int{listening, up, down} {
		if len(ids) > 0 {
			return ids[draw.Below(key, int64(len(ids)))]
		}
	}
	return from.ID // the scenario has only hosts
}
