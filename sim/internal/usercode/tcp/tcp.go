// Package tcp is the kernels' side of TCP between the clients of a run. Nothing in it blocks.
//
// A kernel goes on while its machine is paused. It sends again what was lost, also after Close, so a partition makes a
// request late and does not drop it. Acknowledgements are never lost, and a writer learns at once that its reader has made room.
package tcp

import (
	"net"

	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/network"
)

// A Network has the sockets of one run.
type Network struct {
	cluster *cluster.Cluster
	atRest  func(func())
	links   *network.Network

	sockets   []*Socket
	listeners map[port][]*Socket
	ports     map[int]int      // how many each machine has chosen
	sent      map[route]uint32 // segments
	balanced  map[int]uint64   // how many connections each machine has made through a load balancer
	outgoing  []*segment       // of the current step
	over      bool
}

var _ cluster.Peers = (*Network)(nil)

// New returns the network between the clients of a run. AtRest must call a function when the goroutine that runs has
// blocked.
func New(c *cluster.Cluster, atRest func(func())) *Network {
	clients, _ := c.Scenario.Machines()
	n := &Network{
		cluster: c, atRest: atRest,
		links:     c.Scenario.Network.Between(^c.Scenario.Seed, clients, clients), // it draws apart from the servers'
		listeners: map[port][]*Socket{}, ports: map[int]int{}, sent: map[route]uint32{}, balanced: map[int]uint64{},
	}
	c.Peers = n
	return n
}

// Dial returns a socket that has begun to connect to a client of the scenario. Address is how the code has called it.
// The kernel chooses the parts of the local address that are zero.
func (n *Network) Dial(c *cluster.Client, to int, local, remote net.TCPAddr, address string) *Socket {
	local.IP, remote.IP = Source(c.ID, local.IP, remote.IP), shortest(remote.IP)
	s := n.newSocket(c, local)
	s.Remote, s.Other, s.Address, s.Dialled = &remote, to, address, true
	s.send(connect, nil)
	return s
}

func (n *Network) newSocket(c *cluster.Client, local net.TCPAddr) *Socket {
	const firstEphemeral, ephemeral = 32768, 28000
	for local.Port == 0 {
		n.ports[c.ID]++
		if number := firstEphemeral + n.ports[c.ID]%ephemeral; len(n.listeners[port{c, number}]) == 0 {
			local.Port = number
		}
	}
	s := &Socket{Local: &local, Client: c, network: n, nth: len(n.sockets)}
	n.sockets = append(n.sockets, s)
	return s
}

// Exited implements cluster.Peers.
func (n *Network) Exited(c *cluster.Client) {
	for _, s := range n.sockets {
		if s.Client == c {
			s.Close()
		}
	}
}

// Reset implements cluster.Peers.
func (n *Network) Reset(c *cluster.Client) {
	for _, s := range n.sockets {
		if s.Client == c && s.peer != nil && (c.Dead || s.Other != c.ID) {
			s.abort()
		}
	}
}

// End breaks all connections, because the run is over. Listeners stay.
func (n *Network) End() {
	n.over = true
	for _, s := range n.sockets {
		if s.Remote != nil {
			s.reset()
		}
	}
}
