package invariants

import (
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

// stuckShutdown blames a client that was killed at the end of its grace period.
func stuckShutdown(c *Checker, killed *history.Event) {
	grace := c.sc.Service.Shutdown
	began := killed.At - int64(grace)
	if !c.isExcused(scenario.StuckShutdown, suspect{client: killed.Client, from: began, until: killed.At}) {
		c.report(Violation{Invariant: scenario.StuckShutdown, At: killed.At}, killed.At,
			"%s was shut down at %v, and had not returned %s later", c.client(killed), began, arith.Span(grace))
	}
}
