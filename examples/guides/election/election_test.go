package election

import (
	"context"
	"os"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"
	_ "driftlock/sim/simtest/full"
)

func oneLeader(t *testing.T, allowance time.Duration) {
	space := sim.Service().Nodes(0, 0).Clients(3, 3).TTL(Term)
	simtest.Check(t, space, func(p *sim.Process) {
		peer := &Peer{Peers: []string{"c1", "c2", "c3"}, Allowance: allowance}
		peer.Run(p.Context(), func(term context.Context) {
			defer p.Critical("leader")()
			<-term.Done()
		})
	})
}

// To see the report: FAIL=1 go test -run 'TestNoMargin$' -rapid.seed=1 -rapid.nofailfile
func TestNoMargin(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
	oneLeader(t, 0)
}

func TestMargin(t *testing.T) {
	oneLeader(t, 100*time.Millisecond)
}
