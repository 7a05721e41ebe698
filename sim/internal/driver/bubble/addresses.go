package bubble

import (
	"fmt"
	"net"
	"net/netip"
	"strings"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/usercode/redis/serving"
	"driftlock/sim/internal/usercode/tcp"
)

// unknownAddress begins the error for an address that is not simulated.
const unknownAddress = "the simulated network has only the TCP addresses "

// server returns the number of the server with a name or IP address, or -1. The case of a name matters
// only if it tells two servers apart.
func (p process) server(host string) int {
	found := -1
	for i, name := range p.p.Nodes() {
		if host == name || host == endpoint.Address(i).IP.String() {
			return i
		}
		if strings.EqualFold(host, name) {
			found = i
		}
	}
	return found
}

// peer returns the number and the address of the client with a name or IP address, or -1.
func (p process) peer(host string) (int, net.IP) {
	ip := net.ParseIP(host)
	if host == "" || strings.EqualFold(host, "localhost") || ip.IsUnspecified() {
		ip = net.IPv4(127, 0, 0, 1)
	}
	if ip.IsLoopback() {
		return p.client.ID, ip
	}
	for i, c := range p.d.w.Scenario.Clients {
		if strings.EqualFold(strings.TrimSuffix(host, "."), c.Name) || ip.Equal(tcp.IP(i)) || ip.Equal(tcp.PrivateIP(i)) {
			return i, tcp.IP(i)
		}
	}
	return -1, nil
}

// IPs implements scheduler.Process.
func (p process) IPs() []net.IP { return []net.IP{tcp.IP(p.client.ID), tcp.PrivateIP(p.client.ID)} }

// unknown returns the text of the error for any other address.
func (p process) unknown() string {
	var list []string
	for i, name := range p.p.Nodes() {
		list = append(list, fmt.Sprintf("%s:%d (%v)", name, endpoint.Port, endpoint.Address(i)))
	}
	for _, a := range p.d.w.Rules().Aliases {
		list = append(list, string(a.Address))
	}
	clients, _ := p.d.w.Scenario.Machines()
	ports := "the ports of " + strings.Join(clients, ", ") + "; simtest.Addresses adds others"
	if len(list) == 0 {
		return "the simulated network has only " + ports
	}
	return unknownAddress + strings.Join(list, ", ") + ", and " + ports
}

// noteGap records a dial that has failed, because the code may swallow the error. The caller must have the world to itself.
func (p process) noteGap(kind history.GapKind, address, text string) {
	p.d.w.Record(p.p, history.Event{Kind: history.Noted}, "", "", text)
	serving.NoteGap(&p.d.w.History, kind, p.asAllowed(address))
}

// asAllowed returns an address as simtest.AllowErrors has it, if it does. The code may have looked up the name, and
// dialled the IP address.
func (p process) asAllowed(address string) string {
	host, port, _ := net.SplitHostPort(address)
	for _, allowed := range p.d.w.Rules().Erring {
		name, only, err := net.SplitHostPort(allowed)
		if err == nil && only == port && p.canonical(name) == p.canonical(host) {
			return allowed
		}
	}
	return address
}

// ipOf returns the IP address that a name or a literal stands for, or nil.
func (p process) ipOf(host string) net.IP {
	if n := p.server(host); n >= 0 {
		return endpoint.Address(n).IP
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.AsSlice()
	}
	if to, ip := p.peer(host); to >= 0 && host != "" {
		return ip
	}
	return p.lookUpAlias(host)
}

// Lookup implements scheduler.Process.
func (p process) Lookup(host string) (net.IP, error) {
	if ip := p.ipOf(host); ip != nil {
		return ip, nil
	}
	p.d.AtRest(func() {
		p.d.w.Rules().Output.Notes.AddUnreached(host, "the look-up of that name failed, because "+p.unknown())
	})
	return nil, &net.DNSError{Err: p.unknown(), Name: host, IsNotFound: true}
}
