package simlock

import (
	"fmt"
	"slices"

	"driftlock/sim"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// baseSpace has the lock's machines. A host that is no database keeps its memory, as a replicated lock service does.
func (l Lock) baseSpace() sim.Space {
	sp := sim.Service().Nodes(l.Servers, l.Servers).TTL(l.TTL)
	if given := world.RulesOf(l.Options...); len(given.Hosts) > len(given.Stores) {
		return sp.Durable()
	}
	return sp
}

// serverNames returns "A", "B" and so on.
func (l Lock) serverNames() (names []string) {
	for _, server := range scenario.Plain(1, l.Servers).Nodes {
		names = append(names, server.Name)
	}
	return names
}

func (l Lock) largestMinority() int { return (l.Servers - 1) / 2 }

// faultySpace has all faults that a lock must withstand, and the clocks that the adapter states.
func (l Lock) faultySpace() sim.Space {
	sp := l.baseSpace()
	if l.Drift > 0 { // the factor bounds the steps of a server's clock
		sp = sp.Drift(l.Drift).Factor(fmt.Sprintf("0.%06d", l.driftApartPPM()))
	}
	if l.Skew > 0 {
		sp = sp.Skew(l.Skew)
	}
	return sp
}

// scriptedSpace has only the faults that a script names. Its clients start at once, but not in the same nanosecond.
func (l Lock) scriptedSpace(clients int, length percent, faults []scenario.Fault) sim.Space {
	sp := l.baseSpace().Calm().Clients(clients, clients).Length(l.duration(length)).Recovery(l.TTL)
	return sp.Edit(func(sc *sim.Scenario) {
		if len(faults) > 0 {
			sc.Faults = slices.Clone(faults)
		}
		for i := range sc.Clients {
			if !sc.Clients[i].Host {
				sc.Clients[i].Start = l.inScenario(percent(i + 1))
			}
		}
	})
}

// crash returns the faults that end a client for good. A server keeps the session of a machine that has vanished until
// TCP gives up, so the holder of a session lock dies as a process does, whose connections are closed.
func (l Lock) crash(client string, at percent) []scenario.Fault {
	crash := scenario.Fault{Kind: "crash", On: client, At: l.inScenario(at)}
	if l.Session {
		return []scenario.Fault{resetBefore(crash), crash}
	}
	return []scenario.Fault{crash}
}

// resetBefore returns the fault that closes the connections of a client as it crashes.
func resetBefore(crash scenario.Fault) scenario.Fault {
	return scenario.Fault{Kind: "reset", On: crash.On, At: crash.At - 1}
}

// loss returns a fault by which a holder loses its lock between two instants.
func (l Lock) loss(client string, from, to percent) scenario.Fault {
	at := l.inScenario(from)
	if l.Session {
		return scenario.Fault{Kind: "reset", On: client, At: at}
	}
	return scenario.Fault{Kind: "pause", On: client, At: at, For: l.inScenario(to - from)}
}
