package search

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/search/aim"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// The TTL grows from 10 s to 30 s. A failover at 2 s that has lost a write of 1 s must still lose it at 6 s.
func TestFaultsKeepTheirProportionToTheTTL(t *testing.T) {
	const sec = clock.Duration(time.Second)
	service := space.Service()
	for name, c := range map[string]struct {
		space    space.Space
		kind, on string
		saves    node.Persistence
		by, want clock.Duration
	}{
		"failover":            {service, fault.Failover, "A", node.EverySecond, sec, 3 * sec},
		"step back":           {service, fault.Step, "c1", node.Always, -sec, -3 * sec},
		"step within a skew":  {service.Skew(time.Second), fault.Step, "c1", node.Always, sec, sec},
		"crash with snapshot": {service, fault.Crash, "A", node.Snapshot, sec, 3 * sec},
		"crash with everysec": {service, fault.Crash, "A", node.EverySecond, sec, sec},
	} {
		sc := space.Draw(c.space.Fit(10*time.Second), aim.Calmest{Machines: 1})
		sc.Nodes[0].Persistence = c.saves
		sc.Faults = []scenario.Fault{{Kind: c.kind, On: c.on, At: 2 * sec, By: c.by}}
		s := Search{space: c.space, settings: c.space.Settings()}
		if got := s.scaledTo(sc, 30*sec).Faults[0]; got.At != 6*sec || got.By != c.want {
			t.Errorf("%s: got %+v, want it at 6s and by %v", name, got, c.want)
		}
	}
}
