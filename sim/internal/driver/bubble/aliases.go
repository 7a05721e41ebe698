package bubble

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"driftlock/sim/internal/base/topology"
	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/usercode/tcp"
)

// This file has the further addresses of simtest.Addresses. One name may stand for several machines, by its ports. So it
// has an IP address of its own.

// aliasIP returns that of the nth alias, from a range that is reserved for documentation.
func aliasIP(n int) net.IP { return net.IPv4(203, 0, 113, byte(n+1)) }

// canonical returns the same text for all names and IP addresses of one place.
func (p process) canonical(host string) string {
	if n := p.server(host); n >= 0 {
		return endpoint.Address(n).IP.String()
	}
	if to, ip := p.peer(host); to >= 0 && ip.IsLoopback() {
		return "localhost"
	} else if to >= 0 {
		return ip.String()
	}
	if ip := p.lookUpAlias(host); ip != nil {
		return ip.String()
	}
	return host
}

// lookUpAlias returns the IP address of a name that only an alias has, or nil.
func (p process) lookUpAlias(host string) net.IP {
	n := slices.IndexFunc(p.d.w.Rules().Aliases, func(a topology.Alias) bool {
		name, _ := a.Address.Split()
		return strings.EqualFold(strings.TrimSuffix(host, "."), strings.TrimSuffix(name, "."))
	})
	if n < 0 || net.ParseIP(host) != nil {
		return nil
	}
	return aliasIP(n)
}

// followAlias returns the machine and the port that an address stands for. Without an alias, that is the address itself.
func (p process) followAlias(host, port string) (_, _ string) {
	for _, a := range p.d.w.Rules().Aliases {
		name, only := a.Address.Split()
		if only != "" && only != port || p.canonical(name) != p.canonical(host) {
			continue
		}
		machine, target := a.Target.Split()
		if p.server(machine) >= 0 && only != "" {
			target = cmp.Or(target, strconv.Itoa(endpoint.Port))
		}
		if to, _ := p.peer(machine); to < 0 && p.server(machine) < 0 && a.Target != topology.AnyClient {
			p.d.w.Rules().Misused(fmt.Sprintf("simtest.Addresses: there is no machine %q; %s", machine, p.unknown()))
		}
		return machine, cmp.Or(target, port)
	}
	return host, port
}

// balance returns the client that gets the caller's next connection to a load balancer.
func (p process) balance(port string) (client string) {
	number, _ := net.LookupPort("tcp", port) // Dial refuses a wrong one
	return p.d.w.Scenario.Clients[p.acquirePeers().Balance(p.client, number)].Name
}

// ownAddress returns where the caller listens if it asks for an address, which may be an alias of its machine.
func (p process) ownAddress(at net.TCPAddr) net.TCPAddr {
	if tcp.IsWildcard(at.IP) || at.IP.IsLoopback() {
		return at
	}
	machine, port := p.followAlias(at.IP.String(), strconv.Itoa(at.Port))
	if to, _ := p.peer(machine); to == p.client.ID {
		at.IP = p.ipOf(machine)
		at.Port, _ = strconv.Atoi(port) // topology.Check has seen it
	}
	return at
}
