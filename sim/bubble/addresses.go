package bubble

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"driftlock/sim/internal/scheduler"
)

// port is where each simulated server listens.
const port = "6379"

// ipOf returns the address of the nth server, from a range that is reserved for documentation.
func ipOf(n int) net.IP { return net.IPv4(192, 0, 2, byte(n+1)) }

// server returns the number of the server with a name or IP address, or -1. The case of a name matters
// only if it tells two servers apart.
func (p process) server(host string) int {
	found := -1
	for i, name := range p.p.Nodes() {
		if host == name || host == ipOf(i).String() {
			return i
		}
		if strings.EqualFold(host, name) {
			found = i
		}
	}
	return found
}

// unknown returns the text of the error for any other address.
func (p process) unknown() string {
	var list []string
	for i, name := range p.p.Nodes() {
		list = append(list, fmt.Sprintf("%s:%s (%s:%s)", name, port, ipOf(i), port))
	}
	return scheduler.UnknownAddress + strings.Join(list, ", ")
}

// Dial implements scheduler.Process.
func (p process) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, askedPort, _ := net.SplitHostPort(address)
	n := p.server(host)
	if isTCP := network == "tcp" || network == "tcp4"; isTCP && n >= 0 && askedPort == port {
		return Dialer(p.p, p.p.Nodes()[n])(ctx, network, address)
	}
	err := &net.OpError{Op: "dial", Net: network, Err: &net.AddrError{Err: p.unknown(), Addr: address}}
	p.p.Logf("%v", err) // the code may swallow it
	return nil, err
}

// Lookup implements scheduler.Process.
func (p process) Lookup(host string) (net.IP, error) {
	if n := p.server(host); n >= 0 {
		return ipOf(n), nil
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.AsSlice(), nil
	}
	if host == "localhost" { // so that Listen gets as far as being reported
		return net.IPv4(127, 0, 0, 1), nil
	}
	return nil, &net.DNSError{Err: p.unknown(), Name: host, IsNotFound: true}
}
