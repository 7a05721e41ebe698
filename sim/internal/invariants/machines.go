package invariants

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/network"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// An input is the run that is being checked. It never changes during a check, so each part of the Checker has a copy.
type input struct {
	machines // the scenario, and when each of its machines runs
	h        *history.History
}

// client returns the name of an event's client.
func (in *input) client(e *history.Event) string { return in.sc.Clients[e.Client].Name }

// exits reports whether a client's program ends with an event.
func (in *input) exits(e *history.Event) bool { return event.EndsProgram(in.sc, e) }

// request returns the first event of that kind that is about the same message, or nil.
func (c *Checker) request(k history.EventKind, message *history.Event) *history.Event {
	if c.messages[k] == nil {
		c.messages[k] = map[event.Message]*history.Event{}
		for i := range slices.Backward(c.h.All) {
			if e := &c.h.All[i]; e.Kind == k {
				c.messages[k][event.MessageOf(e)] = e
			}
		}
	}
	return c.messages[k][event.MessageOf(message)]
}

// The machines of a scenario, with their clocks and the times at which they run.
type machines struct {
	sc             *scenario.Scenario
	clients, nodes []node.Machine
}

func (m *machines) set(sc *scenario.Scenario) {
	m.sc = sc
	m.clients = slices.Grow(m.clients[:0], len(sc.Clients))[:len(sc.Clients)]
	m.nodes = slices.Grow(m.nodes[:0], len(sc.Nodes))[:len(sc.Nodes)]
	for i := range m.clients {
		machine.Set(&m.clients[i], sc.Clients[i].Clock, sc.Faults, sc.Clients[i].Name, nil)
	}
	for i := range m.nodes {
		machine.Set(&m.nodes[i], sc.Nodes[i].Clock, sc.Faults, sc.Nodes[i].Name, &sc.Nodes[i].Config)
	}
}

// clock returns the clock that a client's program uses.
func (m *machines) clock(client int) *node.Clock {
	return m.clients[client].Clock(machine.ClockOf(m.sc, client))
}

// quorum returns how many nodes must grant a lock, and mustBlock how many must have its key so
// that no rival can get a quorum.
func (m *machines) quorum() int    { return len(m.nodes)/2 + 1 }
func (m *machines) mustBlock() int { return len(m.nodes) - m.quorum() + 1 }

// network returns the network between the clients and the nodes.
func (m *machines) network() *network.Network {
	clients, places := m.sc.Machines()
	return m.sc.Network.Between(m.sc.Seed, clients, places[:len(m.nodes)])
}

// nodeTimeouts returns the node timeouts of the calls with the shortest and the longest TTL. Asked has the TTLs of the code.
func nodeTimeouts(sc *scenario.Scenario, asked []time.Duration) (shortest, longest int64) {
	ttls := sc.TTLs(asked)
	timeoutFor := func(ttl time.Duration) int64 { return int64(sc.Lock.NodeTimeoutFor(clock.Duration(ttl))) }
	return timeoutFor(slices.Min(ttls)), timeoutFor(slices.Max(ttls))
}

// delays returns how long a node timeout takes on the slowest clock of a client, and the
// longest delay of a message. Each is scenario.Never if it has no limit.
func (m *machines) delays(nodeTimeout int64) (timeout, longest int64) {
	timeout, longest = nodeTimeout, m.network().LongestDelay()
	for i := range m.clients {
		timeout = max(timeout, m.clock(i).Reach(0, m.clock(i).At(0)+nodeTimeout))
	}
	return timeout, longest
}

// overlap returns the end of the first interval that overlaps with a time; -1: there is none.
func overlap(away node.Intervals, from, until int64) int64 {
	for _, a := range away {
		if a.From < until && from < a.To {
			return a.To
		}
	}
	return -1
}
