package election

import (
	"context"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestNoMargin", F: TestNoMargin},
}

func oneLeader(t *testing.T, allowance time.Duration) {
	simtest.RequireMachines(t)
	space := sim.Service().Nodes(0, 0).Clients(3, 3).TTL(Term)
	simtest.Check(t, space, func(p *sim.Process) {
		peer := &Peer{Peers: []string{"c1", "c2", "c3"}, Allowance: allowance}
		peer.Run(p.Context(), func(term context.Context) {
			defer p.Critical("leader")()
			<-term.Done()
		})
	})
}

func TestNoMargin(t *testing.T) {
	oneLeader(t, 0)
}
