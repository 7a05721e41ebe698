package properties

import (
	"context"
	"errors"
	"testing"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// Backfill, in the simulator. Each run is also judged by the invariants of docs/reference/warnings.md.

// bareQuorum draws a scenario in which A and B grant the lock to c1, because c2 has C for the first 100 ms.
// Then c1 works for three TTLs, and check gets what Do returned.
func bareQuorum(rt *rapid.T, check func(p *sim.Process, err error)) (sim.Scenario, sim.Workload) {
	sc := healthy.Draw(rt, "scenario")
	sc.Network.Cuts = []network.Cut{{From: []string{"c2"}, To: []string{"A", "B"}}}
	return sc, mustFinish(func(p *sim.Process) {
		if p.Client() == "c2" {
			p.Lock().TryAcquire(p.Context(), "k", ttl)
			return
		}
		p.Sleep(10 * ms)
		check(p, redlock.Do(p.Context(), p.Lock(), "k", ttl, func(ctx context.Context, _ redlock.Token) error {
			return clock.Sleep(ctx, p.Clock(), 3*ttl)
		}))
	})
}

// TestWatchKeepsTheLock: a watch takes the server that its grant missed, and renews until the deadline. So the lock
// survives the crash of any one server, and an outage of all that lasts a third of the TTL.
func TestWatchKeepsTheLock(t *testing.T) {
	machines.Exclude(t)
	rapid.Check(t, func(rt *rapid.T) {
		sc, work := bareQuorum(rt, func(p *sim.Process, err error) {
			if err != nil {
				p.Fatalf("%v", err)
			}
		})
		servers := []string{"A", "B", "C"}
		sc.Faults = []scenario.Fault{{
			Kind: "crash", On: rapid.SampledFrom(servers).Draw(rt, "server"), At: between(rt, "crash", ttl/4, 2*ttl),
		}}
		sc.Network.Cuts = append(sc.Network.Cuts, network.Cut{
			From: []string{"c1"}, To: servers, At: between(rt, "outage", ttl/4, 2*ttl), For: clock.Duration(ttl / 3),
		})
		simtest.Run(t, rt, sc, work)
	})
}

// TestBackfillHidesNoLoss: if B forgets the key before c1 has C, a rival could have had B and C. So c1 must learn
// of the loss, and before its deadline. No lock is safe on such a server, so only this check judges the run.
func TestBackfillHidesNoLoss(t *testing.T) {
	machines.Exclude(t)
	rapid.Check(t, func(rt *rapid.T) {
		var result error
		sc, work := bareQuorum(rt, func(_ *sim.Process, err error) { result = err })
		sc.Faults = []scenario.Fault{{Kind: "evict", On: "B", Key: "k", At: between(rt, "eviction", 20*ms, 90*ms)}}
		if _, err := sim.Run(sc, sim.Do(work)); err != nil || !errors.Is(result, redlock.ErrLockNotHeld) {
			rt.Fatalf("Do returned %v; the run's error: %v", result, err)
		}
	})
}
