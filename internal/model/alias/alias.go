// Not simulated: package net only parses text here.

// Package alias has the further addresses that simtest.Addresses gives to servers and hosts.
package alias

import (
	"fmt"
	"net"
	"strconv"
	"strings"
)

// An Alias is one of them.
type Alias struct{ Address, Target Endpoint }

// An Endpoint is a name or an IP address, and perhaps a port.
type Endpoint string

// Split returns the port "" if there is none.
func (e Endpoint) Split() (host, port string) {
	if host, port, err := net.SplitHostPort(string(e)); err == nil {
		return host, port
	}
	return string(e), ""
}

func (e Endpoint) valid() bool {
	host, port := e.Split()
	_, err := strconv.ParseUint(port, 10, 16)
	isName := e != "" && !strings.ContainsAny(host, ":/@ ,")
	return (isName || net.ParseIP(host) != nil) && (port == "" && host == string(e) || err == nil)
}

// Check returns what is wrong with the aliases of a test.
func Check(aliases []Alias) error {
	targets := map[Endpoint]Endpoint{}
	for _, a := range aliases {
		for _, e := range []Endpoint{a.Target, a.Address} {
			if !e.valid() {
				return fmt.Errorf(`simtest.Addresses: %q must be a name, or a name and a port as in "cache.internal:6379"`, e)
			}
		}
		if other, taken := targets[a.Address]; taken && other != a.Target {
			return fmt.Errorf("simtest.Addresses: %q cannot be an address of both %s and %s", a.Address, other, a.Target)
		}
		targets[a.Address] = a.Target
	}
	return nil
}
