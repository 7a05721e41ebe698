package tcp

import (
	"net"
	"slices"

	"driftlock/sim/internal/base/prng"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/network"
)

// Balance returns the client to which a load balancer hands the next connection of a machine. The seed picks among those
// that listen on the port. If none does, it picks among those that are up, so that the connection is refused.
func (n *Network) Balance(from *cluster.Client, port int) (client int) {
	var listening, up, down []int
	for id, conf := range n.cluster.Scenario.Clients {
		c := n.cluster.Current(id)
		switch {
		case conf.Host:
		case c.Dead:
			down = append(down, id)
		case !n.Listens(c, net.TCPAddr{IP: IP(id), Port: port}):
			up = append(up, id)
		default:
			listening = append(listening, id)
		}
	}
	if service := n.cluster.Scenario.Service; service != nil && service.FirstReachable {
		if i := slices.IndexFunc(listening, func(id int) bool { return !n.isParted(from.ID, id) }); i >= 0 {
			return listening[i]
		}
	}
	n.balanced[from.ID]++
	label := history.Hash(0).Text("load balancer of " + from.Conf.Name) // its number changes if shrinking removes a client
	key := prng.Key(n.cluster.Scenario.Seed, prng.Choice, uint64(label), n.balanced[from.ID], 0)
	for _, ids := range [][]int{listening, up, down} {
		if len(ids) > 0 {
			return ids[prng.Below(key, int64(len(ids)))]
		}
	}
	return from.ID // the scenario has only hosts
}

// isParted reports whether a cut parts two clients now, in either direction.
func (n *Network) isParted(a, b int) bool {
	sc, now := &n.cluster.Scenario, n.cluster.Now
	return slices.ContainsFunc(sc.Network.Cuts, func(cut network.Cut) bool {
		parts := func(from, to int) bool {
			return slices.Contains(cut.From, sc.Clients[from].Name) && slices.Contains(cut.To, sc.Clients[to].Name)
		}
		return isInEffect(cut, now) && (parts(a, b) || parts(b, a))
	})
}
