package verdict

import (
	"driftlock/internal/fault"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"slices"
)

// stuckShutdown blames a client that was killed at the end of its grace period, unless a fault held it up.
func stuckShutdown(c *Checker, killed *history.Event) {
	grace := c.sc.Service.Shutdown
	began := killed.At - int64(grace)
	if !c.heldUp(killed.Client, began, killed.At) {
		c.broke(Violation{Invariant: scenario.StuckShutdown, At: killed.At}, killed.At,
			"%s was shut down at %v, and had not returned %s later", c.client(killed), began, scenario.Span(grace))
	}
}

// heldUp reports whether a fault of a client or of the servers may have kept the client's code waiting between two
// instants. A message that was lost earlier has silenced its connection, so that counts too.
func (c *Checker) heldUp(client int16, from, until int64) bool {
	clients, _ := c.sc.Machines()
	for _, f := range c.sc.Faults {
		matters := f.On == clients[client] || !slices.Contains(clients, f.On)
		if matters && f.Kind != fault.Shutdown && int64(f.At) <= until && from <= int64(f.At+f.For) {
			return true
		}
	}
	return slices.ContainsFunc(c.h.All, func(e history.Event) bool {
		if e.Client != client || e.At > until {
			return false
		}
		isMessage := e.Kind == history.Sent || e.Kind == history.Answered
		slow := e.Value > from && e.Value-e.At > (until-from)/100
		return isMessage && (e.Value < 0 || slow) || e.Kind == history.Dropped
	})
}
