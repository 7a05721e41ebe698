package lease

import (
	"context"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestExport", F: TestExport},
}

func export(allowance time.Duration) sim.Workload {
	return func(p *sim.Process) {
		Hold(p.Context(), simredis.Client(p, "A"), p.Name(), allowance, func(ctx context.Context) {
			defer p.Critical("export")() // two clients must never be in here at once
			<-ctx.Done()
		})
	}
}

func TestExport(t *testing.T) {
	simtest.RequireMachines(t)
	simtest.Check(t, sim.Service(), export(20*time.Millisecond))
}
