// Package tcp is the kernels' side of TCP between the clients of a run. Nothing in it blocks.
//
// A kernel goes on while its machine is paused. It sends again what was lost, also after Close, so a partition makes a
// request late and does not drop it. Acknowledgements are never lost, and a writer learns at once that its reader has made room.
package tcp

import (
	"net"
	"os"
	"syscall"

	"driftlock/sim/cluster"
	"driftlock/sim/network"
)

// A Network has the sockets of one run.
type Network struct {
	cluster *cluster.Cluster
	atRest  func(func())
	links   *network.Network

	sockets   []*Socket
	listeners map[binding]*Socket
	ports     map[int]int      // how many each machine has chosen
	sent      map[route]uint32 // segments
	balanced  map[int]uint64   // how many connections each machine has made through a load balancer
	outgoing  []*segment       // of the current step
	over      bool
}

var _ cluster.Peers = (*Network)(nil)

// A binding is a port of a program.
type binding struct {
	client *cluster.Client
	port   int
}

// New returns the network between the clients of a run. AtRest must call a function when the goroutine that runs has
// blocked.
func New(c *cluster.Cluster, atRest func(func())) *Network {
	clients, _ := c.Scenario.Machines()
	n := &Network{
		cluster: c, atRest: atRest,
		links:     network.New(c.Scenario.Network, ^c.Scenario.Seed, clients, clients), // it draws apart from the servers'
		listeners: map[binding]*Socket{}, ports: map[int]int{}, sent: map[route]uint32{}, balanced: map[int]uint64{},
	}
	c.Peers = n
	return n
}

// IP returns the address of a client. It is reserved for documentation.
func IP(client int) net.IP { return net.IPv4(198, 51, 100, byte(client+1)) }

// PrivateIP returns a second address of a client, for code that insists on a private one, as generators of IDs do.
func PrivateIP(client int) net.IP { return net.IPv4(10, 51, 100, byte(client+1)) }

// Listen returns a socket that listens at an address of a client. Port 0 stands for a free one.
func (n *Network) Listen(c *cluster.Client, at net.TCPAddr) (*Socket, error) {
	if at.IP == nil {
		at.IP = net.IPv4zero
	}
	switch {
	case !at.IP.IsUnspecified() && !at.IP.IsLoopback() && !at.IP.Equal(IP(c.ID)):
		return nil, os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)
	case n.listeners[binding{c, at.Port}] != nil:
		return nil, os.NewSyscallError("bind", syscall.EADDRINUSE)
	}
	s := n.newSocket(c, at)
	n.listeners[binding{c, s.Local.Port}] = s
	return s, nil
}

// Dial returns a socket that has begun to connect to a client of the scenario. Address is how the code has called it.
func (n *Network) Dial(c *cluster.Client, to int, remote net.TCPAddr, address string) *Socket {
	local := net.TCPAddr{IP: IP(c.ID)}
	if remote.IP.IsLoopback() {
		local.IP = remote.IP
	}
	s := n.newSocket(c, local)
	s.Remote, s.Other, s.Address, s.Dialled = &remote, to, address, true
	s.send(connect, nil)
	return s
}

func (n *Network) newSocket(c *cluster.Client, local net.TCPAddr) *Socket {
	const firstEphemeral, ephemeral = 32768, 28000
	for local.Port == 0 {
		n.ports[c.ID]++
		if port := firstEphemeral + n.ports[c.ID]%ephemeral; n.listeners[binding{c, port}] == nil {
			local.Port = port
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
