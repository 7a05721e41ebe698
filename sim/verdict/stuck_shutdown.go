package verdict

import (
	"slices"

	"driftlock/internal/model/event"
	"driftlock/internal/model/fault"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// stuckShutdown blames a client that was killed at the end of its grace period, unless a fault held it up. A host
// need not return.
func stuckShutdown(c *Checker, killed *history.Event) {
	grace := c.sc.Service.Shutdown
	began := killed.At - int64(grace)
	if !c.sc.Clients[killed.Client].Host && !c.heldUp(killed.Client, began, killed.At) {
		c.broke(Violation{Invariant: scenario.StuckShutdown, At: killed.At}, killed.At,
			"%s was shut down at %v, and had not returned %s later", c.client(killed), began, scenario.Span(grace))
	}
}

// heldUp reports whether a fault of a client, or of a machine that it talks to, may have kept the client's code waiting
// between two instants. A message that was lost earlier has silenced its connection, so that counts too.
func (c *Checker) heldUp(client int16, from, until int64) bool {
	clients, servers := c.sc.Machines()
	own, peers := int16(c.sc.PlaceOf(int(client))), map[string]bool{}
	for _, e := range c.h.All {
		if e.At > until || e.Client != client && e.Node != own {
			continue
		}
		if e.Kind == history.Carried {
			peers[clients[e.Client]], peers[c.sc.Place(int(e.Node))] = true, true
		}
		isMessage := e.Kind == history.Sent || e.Kind == history.Answered || e.Kind == history.Carried
		slow := isMessage && event.Arrival(&e) > max(from, e.At+(until-from)/100)
		if isMessage && event.NeverArrives(&e) || slow || e.Kind == history.Dropped {
			return true
		}
	}
	return slices.ContainsFunc(c.sc.Faults, func(f scenario.Fault) bool {
		end := int64(f.At + f.For)
		if peers[f.On] && f.On != clients[client] && f.Kind == fault.Crash {
			end = f.End() // it may be for good
		}
		matters := f.On == clients[client] || peers[f.On] || slices.Contains(servers, f.On)
		return matters && f.Kind != fault.Shutdown && int64(f.At) <= until && from <= end
	})
}
