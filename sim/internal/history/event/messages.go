package event

import (
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

// A Message names a request from a client to a server or a resource, and its reply.
type Message struct {
	Client, Server int16
	Number         uint32 // counts the client's requests to that server, from 1
}

const (
	ofMessage kinds = 1<<history.Sent | 1<<history.Executed | 1<<history.Dropped | 1<<history.Answered |
		1<<history.Received | 1<<history.GaveUp | 1<<history.Wrote | 1<<history.Stored
	departures kinds = 1<<history.Sent | 1<<history.Answered | 1<<history.Wrote | 1<<history.Carried
)

// MessageOf returns the message that an event is about. That of any other event has the number 0.
func MessageOf(e *history.Event) Message {
	m := Message{Client: e.Client, Server: e.Node}
	if ofMessage.has(e) {
		m.Number = e.Nth
	}
	return m
}

// Arrival returns the true time at which what departs arrives, or history.LostOnWay or history.RefusedByHost.
func Arrival(e *history.Event) int64 { return departures.must(e).Value }

// IsLost reports whether something departs with the event, and gets lost.
func IsLost(e *history.Event) bool { return departures.has(e) && e.Value == history.LostOnWay }

// IsRefused reports whether something departs with the event to an address at which nothing listens.
func IsRefused(e *history.Event) bool { return departures.has(e) && e.Value == history.RefusedByHost }

// NeverArrives reports whether something departs with the event, and is lost or refused.
func NeverArrives(e *history.Event) bool { return departures.has(e) && e.Value < 0 }

// IsCommand reports whether a server executes a command of the code's own Redis client, and not a request of p.Lock.
func IsCommand(e *history.Event) bool { return e.Kind == history.Executed && e.Proc >= 0 }

// UnusedServers returns the names of the servers to which the code of a service has sent nothing, not even to connect.
func UnusedServers(h *history.History) (names []string) {
	for node := 0; h.Scenario.Service != nil && node < len(h.Scenario.Nodes); node++ {
		if !slices.ContainsFunc(h.All, func(e history.Event) bool { return e.Kind == history.Sent && int(e.Node) == node }) {
			names = append(names, h.Scenario.Nodes[node].Name)
		}
	}
	return names
}

// Participants returns the scenario of a run without its UnusedServers, for a list of its machines.
func Participants(h *history.History) scenario.Scenario {
	sc, unused := h.Scenario, UnusedServers(h)
	sc.Nodes = slices.DeleteFunc(slices.Clone(sc.Nodes), func(n scenario.Node) bool { return slices.Contains(unused, n.Name) })
	return sc
}
