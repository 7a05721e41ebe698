// Package shrink makes a failing scenario smaller.
package shrink

import (
	"driftlock/sim/scenario"
	"fmt"
	"strings"
)

// Shrink edits a scenario again and again, and keeps each edit with which the invariant is still
// violated. It removes parts (lists.go), and sets fields to their defaults and to round
// numbers (values.go). An edit doesn't change the random numbers of the rest, because
// each is a hash of what it is for.

// SizeOf returns a summary of a scenario, such as "3 servers, 2 clients, 1 fault".
func SizeOf(s scenario.Scenario) (text string) {
	hosts, users := len(s.Hosts()), 0
	for _, c := range s.Clients {
		if c.User {
			users++
		}
	}
	for _, part := range []struct {
		n    int
		what string
	}{
		{len(s.Nodes), "server"}, {len(s.Clients) - hosts, "client"}, {hosts - users, "host"}, {users, "user"},
		{len(s.Faults) + len(s.Aimed), "fault"}, {len(s.Network.Cuts), "cut"}, {len(s.Network.Rules), "rule"},
	} {
		if part.n > 0 {
			text += fmt.Sprintf(", %d %s", part.n, part.what)
		}
		if part.n > 1 {
			text += "s"
		}
	}
	return strings.TrimPrefix(text, ", ")
}
