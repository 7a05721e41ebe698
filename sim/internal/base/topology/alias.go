// Not simulated: package net only parses text here.

package topology

import (
	"fmt"
	"net"
	"strconv"
	"strings"
)

// An Alias is a further address of a server or host, from simtest.Addresses or simtest.LoadBalancer.
type Alias struct{ Address, Target Endpoint }

// Option returns the name of the option that has made it.
func (a Alias) Option() string {
	if a.Target == AnyClient {
		return "LoadBalancer"
	}
	return "Addresses"
}

// An Endpoint is a name or an IP address, and perhaps a port.
type Endpoint string

// AnyClient is the Target of a load balancer. No machine can have that name.
const AnyClient Endpoint = "the clients"

// Split returns the port "" if there is none.
func (e Endpoint) Split() (host, port string) {
	if host, port, err := net.SplitHostPort(string(e)); err == nil {
		return host, port
	}
	return string(e), ""
}

func (e Endpoint) valid() bool {
	host, port := e.Split()
	isName := e != "" && !strings.ContainsAny(host, ":/@ ,")
	if !isName && net.ParseIP(host) == nil {
		return false
	}
	if port == "" {
		return host == string(e) // the port is optional, but "db:" is malformed
	}
	_, err := strconv.ParseUint(port, 10, 16)
	return err == nil
}

// CheckAliases returns what is wrong with the aliases of a test.
func CheckAliases(aliases []Alias) error {
	targets := map[Endpoint]Endpoint{}
	for _, a := range aliases {
		option, written := a.Option(), []Endpoint{a.Target, a.Address}
		if a.Target == AnyClient {
			written = written[1:]
		}
		for _, e := range written {
			if !e.valid() {
				return fmt.Errorf(`simtest.%s: %q must be a name, or a name and a port as in "cache.internal:6379"`, option, e)
			}
		}
		if other, taken := targets[a.Address]; taken && other != a.Target {
			return fmt.Errorf("simtest.%s: %q cannot be an address of both %s and %s", option, a.Address, other, a.Target)
		}
		targets[a.Address] = a.Target
	}
	return nil
}
