package tcp

import (
	"cmp"
	"net"
	"os"
	"slices"
	"syscall"

	"driftlock/sim/internal/run/cluster"
)

// This file has the addresses of a machine, and decides as Linux does which sockets may share a port, and which
// listener gets a connection.

// IP returns the address of a client. It is reserved for documentation.
func IP(client int) net.IP { return net.IPv4(198, 51, 100, byte(client+1)) }

// PrivateIP returns a second address of a client, for code that insists on a private one, as generators of IDs do.
func PrivateIP(client int) net.IP { return net.IPv4(10, 51, 100, byte(client+1)) }

// IsWildcard reports whether an address stands for any of a machine's addresses.
func IsWildcard(ip net.IP) bool { return len(ip) == 0 || ip.IsUnspecified() }

// CheckBind returns the error of bind for an address that the client does not have.
func CheckBind(client int, ip net.IP) error {
	if IsWildcard(ip) || ip.IsLoopback() || ip.Equal(IP(client)) || ip.Equal(PrivateIP(client)) {
		return nil
	}
	return os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)
}

// Source returns the address from which a client connects to remote. Bound is the address that the code has
// asked for, if any.
func Source(client int, bound, remote net.IP) net.IP {
	switch {
	case !IsWildcard(bound):
		return shortest(bound)
	case remote.Equal(net.IPv6loopback):
		return remote
	case remote.IsLoopback():
		return net.IP{127, 0, 0, 1}
	}
	return IP(client).To4()
}

// shortest returns an IPv4 address in four bytes, as a socket of that family reports it.
// TCPAddr.AddrPort shows the difference.
func shortest(ip net.IP) net.IP {
	if short := ip.To4(); short != nil {
		return short
	}
	return ip
}

// A port belongs to one program of a machine.
type port struct {
	client *cluster.Client
	number int
}

// Listen returns a socket that listens at an address of a client. Port 0 stands for a free one. At a wildcard address,
// the network "tcp4" or "tcp6" limits the socket to that family.
func (n *Network) Listen(c *cluster.Client, network string, at net.TCPAddr) (*Socket, error) {
	if err := CheckBind(c.ID, at.IP); err != nil {
		return nil, err
	}
	isDualStack := IsWildcard(at.IP) && network == "tcp"
	if IsWildcard(at.IP) && network == "tcp4" {
		at.IP = net.IPv4zero
	} else if IsWildcard(at.IP) {
		at.IP = net.IPv6unspecified
	}
	at.IP = shortest(at.IP)
	wanted := &Socket{Local: &at, isDualStack: isDualStack}
	if slices.ContainsFunc(n.listeners[port{c, at.Port}], wanted.overlaps) {
		return nil, os.NewSyscallError("bind", syscall.EADDRINUSE)
	}
	s := n.newSocket(c, at)
	s.isDualStack = isDualStack
	p := port{c, s.Local.Port}
	n.listeners[p] = append(n.listeners[p], s)
	return s, nil
}

func (n *Network) stopListening(s *Socket) {
	p := port{s.Client, s.Local.Port}
	n.listeners[p] = slices.DeleteFunc(n.listeners[p], func(l *Socket) bool { return l == s })
}

// CheckFree returns the error of bind for a dial from a port that an open socket of the client has.
func (n *Network) CheckFree(c *cluster.Client, at net.TCPAddr) error {
	wanted := &Socket{Local: &at, isDualStack: IsWildcard(at.IP)}
	conflicts := func(s *Socket) bool {
		return s.Client == c && !s.closed && s.Local.Port == at.Port && s.overlaps(wanted)
	}
	if at.Port != 0 && slices.ContainsFunc(n.sockets, conflicts) {
		return os.NewSyscallError("bind", syscall.EADDRINUSE)
	}
	return nil
}

// covers reports whether the socket is bound to an address, perhaps by a wildcard.
func (s *Socket) covers(ip net.IP) bool {
	isSameFamily := (s.Local.IP.To4() == nil) == (ip.To4() == nil)
	return s.isDualStack || s.Local.IP.Equal(ip) || s.Local.IP.IsUnspecified() && isSameFamily
}

func (s *Socket) overlaps(other *Socket) bool {
	return s.covers(other.Local.IP) || other.covers(s.Local.IP)
}

// Listens reports whether a connection to an address of a client would find a listener.
func (n *Network) Listens(c *cluster.Client, at net.TCPAddr) bool { return n.listener(c, at) != nil }

// listener returns the socket that gets a connection to an address of a client, or nil. The name of a machine resolves
// to a single IPv4 address, which therefore also leads to a listener on its private address, or on the IPv6 wildcard.
func (n *Network) listener(c *cluster.Client, at net.TCPAddr) *Socket {
	var exact, standIn *Socket
	for _, l := range n.listeners[port{c, at.Port}] {
		if l.covers(at.IP) {
			exact = l
		} else if !at.IP.IsLoopback() && !l.Local.IP.IsLoopback() {
			standIn = cmp.Or(standIn, l)
		}
	}
	return cmp.Or(exact, standIn)
}

// reported returns an address of a connection as the listener's end shows it. An IPv6 socket maps IPv4 addresses.
func (s *Socket) reported(at net.TCPAddr) *net.TCPAddr {
	if s.isDualStack {
		at.IP = at.IP.To16()
	}
	return &at
}
