package bubble

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"driftlock/sim/internal/base/topology"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/tcp"
)

// This file takes a dial through the steps of package net, with its errors: resolve, Control, bind, connect.

// A dial is one call of net.Dialer.DialContext.
type dial struct {
	*net.Dialer
	network, address string // as the code has passed them

	resolved *net.TCPAddr // the address as the code would resolve it, before any alias is followed; nil if it is unknown
	local    net.TCPAddr  // to bind to; the kernel chooses the parts that are zero
}

// Dial implements scheduler.Process.
func (p process) Dial(ctx context.Context, dialer *net.Dialer, network, address string) (net.Conn, error) {
	d := &dial{Dialer: dialer, network: network, address: address}
	if err := p.resolve(d); err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	if d.resolved == nil {
		return nil, p.refuseUnknown(d)
	}
	if ctx.Err() == nil { // or the dial fails with the error of the context
		if err := p.prepare(ctx, d); err != nil {
			return nil, d.failed(d.resolved, err)
		}
	}
	return p.connect(ctx, d)
}

// resolve sets d.resolved, unless the simulated network lacks the protocol, the name or the service. Of the two
// addresses of localhost it takes the first with a listener, where package net would try both.
func (p process) resolve(d *dial) error {
	host, service, _ := net.SplitHostPort(d.address)
	if service == "" || !slices.Contains([]string{"tcp", "tcp4", "tcp6"}, d.network) {
		return nil
	}
	port, err := net.LookupPort(d.network, service)
	if err != nil || host != "" && p.ipOf(host) == nil {
		return nil
	}
	ips, err := d.suitable(host, p.ipOf(host))
	if err != nil {
		return err
	}
	p.d.fleet.Acquire()
	hasListener := func(ip net.IP) bool {
		return p.d.peers != nil && p.d.peers.Listens(p.client, net.TCPAddr{IP: d.destination(ip), Port: port})
	}
	d.resolved = &net.TCPAddr{IP: ips[max(0, slices.IndexFunc(ips, hasListener))], Port: port}
	return nil
}

// suitable returns the addresses of a host whose family fits the network and the local address. It also sets d.local.
func (d *dial) suitable(host string, ip net.IP) ([]net.IP, error) {
	const unsuitable = "no suitable address found"
	ips, isName := []net.IP{ip}, false
	switch literal := net.ParseIP(host); {
	case strings.EqualFold(host, "localhost"):
		ips = append(ips, net.IPv6loopback)
	case literal.Equal(net.IPv6unspecified):
		ips = append(ips, net.IPv4zero)
	case literal == nil:
		isName = true // which suits both families, because it may have an address of each in production
	}
	keepFamily := func(family string) {
		ips = slices.DeleteFunc(ips, func(ip net.IP) bool { return !isName && familyOf("tcp", ip) != family })
	}
	if d.network != "tcp" {
		keepFamily(d.network)
	}
	if len(ips) == 0 {
		return nil, &net.AddrError{Err: unsuitable, Addr: host}
	}
	local, isTCP := d.LocalAddr.(*net.TCPAddr)
	if !isTCP && d.LocalAddr != nil {
		return nil, &net.AddrError{Err: "mismatched local address type", Addr: d.LocalAddr.String()}
	}
	if local != nil {
		d.local = *local
	}
	if !tcp.IsWildcard(d.local.IP) && !tcp.IsWildcard(ip) {
		keepFamily(familyOf("tcp", d.local.IP))
	}
	if len(ips) == 0 {
		return nil, &net.AddrError{Err: unsuitable, Addr: d.local.String()}
	}
	return ips, nil
}

// familyOf returns "tcp4" or "tcp6" for a socket of a network and an address.
func familyOf(network string, ip net.IP) string {
	switch {
	case network != "tcp":
		return network
	case len(ip) == 0 || ip.To4() != nil:
		return "tcp4"
	}
	return "tcp6"
}

// destination returns the address to which a dial connects. For a wildcard, that is the loopback address.
func (d *dial) destination(ip net.IP) net.IP {
	switch {
	case !tcp.IsWildcard(ip):
		return ip
	case familyOf(d.network, ip) == "tcp6":
		return net.IPv6loopback
	}
	return net.IPv4(127, 0, 0, 1)
}

// prepare calls the dialer's Control function, and binds to its local address.
func (p process) prepare(ctx context.Context, d *dial) error {
	if err := d.control(ctx); err != nil {
		why := fmt.Sprintf("the Control function of the dialer refused its simulated address %v: %v", d.resolved, err)
		p.d.fleet.Acquire()
		p.noteFailedDial()
		p.d.Later(p.p, func() {
			p.d.w.Record(p.p, history.Event{Kind: history.Noted}, "", "", "dial "+d.address+": "+why)
			p.d.w.Rules().Output.Notes.AddUnreached(p.asAllowed(d.address), why)
		})
		return err
	}
	p.d.fleet.Acquire()
	d.local = p.ownAddress(d.local)
	if err := tcp.CheckBind(p.client.ID, d.local.IP); err != nil {
		return err
	}
	mayReusePort := d.Control != nil || d.ControlContext != nil // the simulator does not see SO_REUSEPORT
	if d.local.Port != 0 && !mayReusePort {
		return p.acquirePeers().CheckFree(p.client, d.local)
	}
	return nil
}

func (d *dial) control(ctx context.Context) error {
	family, address := familyOf(d.network, d.resolved.IP), d.resolved.String()
	switch {
	case d.ControlContext != nil:
		return withRawConn(func(c syscall.RawConn) error { return d.ControlContext(ctx, family, address, c) })
	case d.Control != nil:
		return withRawConn(func(c syscall.RawConn) error { return d.Control(family, address, c) })
	}
	return nil
}

// connect follows the aliases of an address to a Redis server or to a client.
func (p process) connect(ctx context.Context, d *dial) (net.Conn, error) {
	askedHost, askedPort, _ := net.SplitHostPort(d.address)
	host, service := p.followAlias(askedHost, askedPort)
	if host == string(topology.AnyClient) {
		host = p.balance(service)
	}
	port, err := net.LookupPort(d.network, service)
	if err != nil {
		return nil, p.refuseUnknown(d)
	}
	if n := p.server(host); n >= 0 && (port == endpoint.Port || port == endpoint.SentinelPort) {
		return p.dialRedis(ctx, d, n, port)
	}
	to, ip := p.peer(host)
	if to < 0 {
		return nil, p.refuseUnknown(d)
	}
	if host == askedHost {
		ip = d.destination(d.resolved.IP)
	}
	return p.dialPeer(ctx, d, to, net.TCPAddr{IP: ip, Port: p.d.servingPort(to, port)})
}

// refuseUnknown records a dial to an address that is not simulated, and returns its error.
func (p process) refuseUnknown(d *dial) error {
	err := &net.OpError{Op: "dial", Net: d.network, Err: &net.AddrError{Err: p.unknown(), Addr: d.address}}
	p.d.Later(p.p, func() { p.noteGap(history.UnknownAddress, d.address, err.Error()) })
	return err
}

func (p process) dialRedis(ctx context.Context, d *dial, server, port int) (net.Conn, error) {
	dialled, err := p.d.Dial(ctx, p.p, p.p.Nodes()[server])
	if op, ok := err.(*net.OpError); ok {
		return nil, d.failed(op.Addr, op.Err)
	} else if err != nil {
		return nil, err
	}
	c := dialled.(*conn)
	c.isToSentinel, c.bound = port == endpoint.SentinelPort, d.local
	return redisSocket{c}, nil
}

// dialPeer connects to a port of a client.
func (p process) dialPeer(ctx context.Context, d *dial, to int, remote net.TCPAddr) (net.Conn, error) {
	p.d.Enter(p.p, history.Carried, d.address)
	named := &remote // in an error
	if remote.IP.IsLoopback() && tcp.IsWildcard(d.resolved.IP) {
		named = d.resolved
	}
	switch {
	case ctx.Err() != nil:
		return nil, d.failed(named, dialError(ctx))
	case p.d.w.History.Closed:
		time.Sleep(time.Millisecond) // or a loop that dials again would make time stand still
		return nil, d.failed(named, world.ErrEnded)
	}
	n := p.acquirePeers()
	s := p.newSocket(n.Dial(p.client, to, d.local, remote, d.address))
	n.dialled[s.kernel.Local], s.calls = s, p.d.callsTo(to, remote.Port) // a server may speak before the dial returns
	p.noteDial(s)
	err := s.awaitConnection(ctx)
	if err == nil {
		return s, nil
	}
	delete(n.dialled, s.kernel.Local)
	if accepted := s.kernel.Peer(); accepted != nil {
		delete(n.dialled, accepted.Remote)
	}
	s.kernel.Close()
	p.noteFailedDial()
	if err == syscall.ECONNREFUSED {
		p.noteRefusal(d, remote)
	}
	return nil, d.failed(named, fromSyscall("connect", err))
}

// noteRefusal records that nothing listens at an address. It does so at once, because the code may end the run
// with the error.
func (p process) noteRefusal(d *dial, remote net.TCPAddr) {
	text := fmt.Sprintf("dial tcp %s: connect: %v", d.address, syscall.ECONNREFUSED)
	if remote.IP.IsLoopback() { // as in localhost:6379
		text += fmt.Sprintf(" (nothing listens on that port of %s; %s)", p.client.Conf.Name, p.unknown())
	}
	p.noteGap(history.ClosedPort, d.address, text)
}

func (d *dial) failed(remote net.Addr, err error) error {
	return &net.OpError{Op: "dial", Net: d.network, Source: d.LocalAddr, Addr: remote, Err: err}
}

// fromSyscall names the system call in an error of the kernel, as package net does. It leaves other errors alone.
func fromSyscall(name string, err error) error {
	if _, ok := err.(syscall.Errno); ok {
		return os.NewSyscallError(name, err)
	}
	return err
}

// dialError returns the error of a dial whose context has ended. As that of a real one, it is the context's Err,
// whatever the cause.
func dialError(ctx context.Context) error {
	switch err := ctx.Err(); err {
	case context.Canceled:
		return canceledDial{context.Cause(ctx)}
	case context.DeadlineExceeded:
		return expiredDial{}
	default:
		return err
	}
}

// A canceledDial is also its cause, such as world.ErrEnded, because tests ask for that.
type canceledDial struct{ cause error }

func (canceledDial) Error() string     { return "operation was canceled" }
func (e canceledDial) Unwrap() []error { return []error{context.Canceled, e.cause} }

// An expiredDial behaves as the unexported error of package net for a dial that has timed out.
type expiredDial struct{}

func (expiredDial) Error() string     { return "i/o timeout" }
func (expiredDial) Timeout() bool     { return true }
func (expiredDial) Temporary() bool   { return true }
func (expiredDial) Is(err error) bool { return err == context.DeadlineExceeded }
