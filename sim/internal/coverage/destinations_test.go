package coverage

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// A server that fails in a run without faults makes a test inconclusive. So a lost or late message must count as a fault.
func TestRunWithDisturbedMessagesHasFaults(t *testing.T) {
	for name, c := range map[string]struct {
		network network.Config
		want    int
	}{
		"no fault":     {network.Config{}, 1},
		"lost replies": {network.Config{Reply: network.Path{LossPPM: 500_000}}, 0},
		"a rule":       {network.Config{Rules: []network.Rule{{To: "A", Late: clock.Duration(time.Second)}}}, 0},
	} {
		sc := scenario.Plain(1, 1)
		sc.Network = c.network
		var covered Coverage
		addRun(t, &covered, Test{HasWorkload: true}, sc, works(time.Second))
		if got := covered.Called.FaultFreeRuns; got != c.want {
			t.Errorf("%s: %d runs without faults, want %d", name, got, c.want)
		}
	}
}
