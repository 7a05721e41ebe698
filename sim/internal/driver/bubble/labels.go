package bubble

import (
	"context"
	"runtime/pprof"

	"driftlock/sim/internal/goruntime/debugger"
	"driftlock/sim/internal/run/cluster"
)

// label names the machine of the calling goroutine for a debugger. The goroutines that it starts inherit the label.
func (d *core) label(c *cluster.Client) {
	if mode := d.w.Rules().Mode; mode != nil && mode.Break != debugger.Nowhere {
		pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("machine", c.Conf.Name)))
	}
}
