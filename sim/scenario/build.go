package scenario

// These methods build a scenario by hand. They return nothing, because a caller could drop a changed copy by mistake, and
// the test would then pass without its fault. They copy each list that they change, because other scenarios may share it.

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/sim/network"
)

// Length sets how long the run lasts. At that time, the contexts of all clients end.
// Call it before you add faults, because the other methods refuse a time that the run doesn't reach.
func (s *Scenario) Length(d time.Duration) { s.Until = clock.Duration(d) }

// Start makes a client start its program at the given time, and not when the run begins.
func (s *Scenario) Start(client string, at time.Duration) {
	i := mustFind("client", client, s.clientNames())
	s.mustReach(clock.Duration(at))
	s.Clients = slices.Clone(s.Clients)
	s.Clients[i].Start = clock.Duration(at)
}

// Drift makes the clocks of a client or a server run fast for the whole run, or slow if by is negative:
//
//	sc.Drift("c1", -3*clock.Percent)
//
// It panics if the clocks would stand still.
func (s *Scenario) Drift(machine string, by clock.Drift) {
	i := mustFind("machine", machine, s.machineNames())
	if i < len(s.Clients) {
		s.Clients = slices.Clone(s.Clients)
		s.Clients[i].Clock.Rate = by.Rate()
		return
	}
	s.Nodes = slices.Clone(s.Nodes)
	s.Nodes[i-len(s.Clients)].Clock.Rate = by.Rate()
}

// Step makes the wall clock of a client or a server jump ahead at the given time, or back if by is negative:
//
//	sc.Step("A", time.Second, 5*time.Second) // at 1 s, the clock of server A jumps to 6 s
func (s *Scenario) Step(machine string, at, by time.Duration) {
	s.addFault(Fault{Kind: ClockStep, On: machine, At: clock.Duration(at), By: clock.Duration(by)})
}

// Pause stops a client or a server for a while, as a long garbage collection does. Its clocks keep running:
//
//	sc.Pause("c1", time.Second, 15*time.Second) // from 1 s to 16 s
func (s *Scenario) Pause(machine string, at, lasts time.Duration) {
	s.addFault(Fault{Kind: Pause, On: machine, At: clock.Duration(at), For: clock.Duration(lasts)})
}

// Crash takes a client or a server down for a while, or for good if lasts is 0. A client then starts its program again.
// A server comes back without its keys, unless you set its Persistence, as in sc.Nodes[0].Persistence = node.Always.
func (s *Scenario) Crash(machine string, at, lasts time.Duration) {
	s.addFault(Fault{Kind: Crash, On: machine, At: clock.Duration(at), For: clock.Duration(lasts)})
}

// Partition drops all messages between two groups of machines for a while, or until the end if lasts is 0:
//
//	sc.Partition([]string{"c1"}, []string{"A", "B"}, time.Second, 5*time.Second)
//
// For a partition in one direction, add a [network.Cut] to the field Network.
func (s *Scenario) Partition(these, those []string, at, lasts time.Duration) {
	known := s.machineNames()
	for _, r := range s.Resources { // a client can be cut off from them too
		known = append(known, r.Name)
	}
	for _, machine := range slices.Concat(these, those) {
		mustFind("machine", machine, known)
	}
	s.mustReach(clock.Duration(at))
	cut := network.Cut{From: slices.Clone(these), To: slices.Clone(those), At: clock.Duration(at), For: clock.Duration(lasts)}
	s.Network.Cuts = append(slices.Clip(s.Network.Cuts), cut)
}

func (s *Scenario) addFault(f Fault) {
	mustFind("machine", f.On, s.machineNames())
	s.mustReach(f.At)
	s.Faults = append(slices.Clip(s.Faults), f)
}

// mustReach panics if the run is over at that time. Check can't refuse all such times, because a saved scenario may have them.
func (s *Scenario) mustReach(at clock.Duration) {
	if at >= s.Until {
		panic(fmt.Sprintf("scenario: %v is too late, because the run ends at %v: choose an earlier time, or call Length first", at, s.Until))
	}
}

func (s *Scenario) clientNames() (names []string) {
	for _, c := range s.Clients {
		names = append(names, c.Name)
	}
	return names
}

// machineNames returns the names of the clients, and then those of the servers.
func (s *Scenario) machineNames() []string {
	names := s.clientNames()
	for _, n := range s.Nodes {
		names = append(names, n.Name)
	}
	return names
}

// mustFind returns the index of a name. It panics if there is none, so that the stack shows the line with the mistake.
func mustFind(what, name string, known []string) int {
	i := slices.Index(known, name)
	if i < 0 {
		panic(fmt.Sprintf("scenario: no %s is called %q: choose among %s", what, name, strings.Join(known, ", ")))
	}
	return i
}
