package scenario

// These methods build a scenario by hand. They return nothing, because a caller could drop a changed copy by mistake, and
// the test would then pass without its fault. They copy each list that they change, because other scenarios may share it.

import (
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/network"
)

// Start makes a client start its program at the given time, and not when the run begins. It panics if there is no such
// client.
func (s *Scenario) Start(client string, at time.Duration) {
	c := s.clientToChange(client)
	if c == nil {
		panic(fmt.Sprintf("scenario: no client is called %q", client))
	}
	c.Start = clock.Duration(at)
}

// Drift makes the clocks of a client or a server run fast for the whole run, or slow if by is negative:
//
//	sc.Drift("c1", -3*clock.Percent)
//
// It panics if there is no such machine, or if the clocks would stand still.
func (s *Scenario) Drift(machine string, by clock.Drift) {
	if c := s.clientToChange(machine); c != nil {
		c.Clock.Rate = by.Rate()
		return
	}
	i := slices.IndexFunc(s.Nodes, func(n Node) bool { return n.Name == machine })
	if i < 0 {
		panic(fmt.Sprintf("scenario: no client or server is called %q", machine))
	}
	s.Nodes = slices.Clone(s.Nodes)
	s.Nodes[i].Clock.Rate = by.Rate()
}

// Pause stops a client or a server for a while, as a long garbage collection does. Its clocks keep running:
//
//	sc.Pause("c1", time.Second, 15*time.Second) // from 1 s to 16 s
func (s *Scenario) Pause(machine string, at, lasts time.Duration) {
	s.addFault(fault.Pause, machine, at, lasts)
}

// Crash takes a client or a server down for a while, or for good if lasts is 0. A client then starts its program again.
// A server comes back with the keys that it has saved.
func (s *Scenario) Crash(machine string, at, lasts time.Duration) {
	s.addFault(fault.Crash, machine, at, lasts)
}

// Partition drops all messages between two groups of machines for a while, or until the end if lasts is 0:
//
//	sc.Partition([]string{"c1"}, []string{"A", "B"}, time.Second, 5*time.Second)
//
// For a partition in one direction, add a [network.Cut] to the field Network.
func (s *Scenario) Partition(these, those []string, at, lasts time.Duration) {
	cut := network.Cut{From: slices.Clone(these), To: slices.Clone(those), At: clock.Duration(at), For: clock.Duration(lasts)}
	s.Network.Cuts = append(slices.Clip(s.Network.Cuts), cut)
}

func (s *Scenario) addFault(kind, machine string, at, lasts time.Duration) {
	f := Fault{Kind: kind, On: machine, At: clock.Duration(at), For: clock.Duration(lasts)}
	s.Faults = append(slices.Clip(s.Faults), f)
}

// clientToChange returns a client that no other scenario shares, or nil if none has that name.
func (s *Scenario) clientToChange(name string) *Client {
	i := slices.IndexFunc(s.Clients, func(c Client) bool { return c.Name == name })
	if i < 0 {
		return nil
	}
	s.Clients = slices.Clone(s.Clients)
	return &s.Clients[i]
}
