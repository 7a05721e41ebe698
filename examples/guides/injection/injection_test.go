// Package injection has the examples of docs/concepts.md and docs/properties.md: injected clocks and transports, scenarios
// that are built by hand, assertions, and sequences of operations.
package injection

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// TestInjectedClockAndTransport: the default drift factor covers a clock that is 0.5 % slow.
func TestInjectedClockAndTransport(t *testing.T) {
	simtest.Property(t, func(rt *rapid.T) {
		simtest.Run(t, rt, scenario.Plain(2, 3), func(p *sim.Process) { // 2 clients, 3 servers
			slow := clock.Drifting(p.Clock(), clock.Ratio(995, 1000))
			lock, err := redlock.Over(p.Transport(), redlock.WithClock(slow))
			if err != nil {
				p.Fatalf("%v", err)
				return
			}
			if token, err := p.Witness(lock).Acquire(p.Context(), "k", 10*time.Second); err == nil {
				slow.Sleep(token.Remaining()) // use the lock to its end
			}
		})
	})
}

// TestPauseEndsTheLease: a holder that wakes after its TTL finds its token invalid.
func TestPauseEndsTheLease(t *testing.T) {
	sc := scenario.Plain(1, 3)                  // one client, three servers
	sc.Pause("c1", time.Second, 12*time.Second) // from 1 s to 13 s
	simtest.Run(t, nil, sc, func(p *sim.Process) {
		token, err := p.Lock().Acquire(p.Context(), "k", 10*time.Second)
		p.Sleep(2 * time.Second) // returns at 13 s, when the pause ends
		if err != nil || token.Valid() {
			p.Fatalf("want an expired token; error: %v", err)
		}
	})
}

// TestValidityIsTheFormula: a token is valid for its TTL, less the time to acquire, 1 % of the TTL and 2 ms.
func TestValidityIsTheFormula(t *testing.T) {
	simtest.Property(t, func(rt *rapid.T) {
		sc := scenario.Plain(1, 3)
		sc.Clients[0].Clock.Rate = simtest.Rates(5000*clock.PPM).Draw(rt, "the holder's clock")
		sc.Network = simtest.Networks(20*time.Millisecond, 0).Draw(rt, "network") // latency, but no loss
		simtest.Run(t, rt, sc, func(p *sim.Process) {
			start := p.Clock().Now()
			token, err := p.Lock().TryAcquire(p.Context(), "k", 10*time.Second)
			want := 10*time.Second - p.Clock().Since(start) - 102*time.Millisecond
			if err != nil || token.Remaining() != want {
				p.Fatalf("valid for %v, want %v; error: %v", token.Remaining(), want, err)
			}
		})
	})
}

// TestFactorCoversSteps confirms the factor that tune advises for a drift of 300 ppm, clock steps of 200 ms and a TTL of
// 15 s, in two regions. With a factor of 0.013, it fails.
func TestFactorCoversSteps(t *testing.T) {
	space := sim.Drift(300 * clock.PPM).Step(200 * time.Millisecond)
	space = space.TTL(15 * time.Second).Factor(0.014).Buffer(2 * time.Millisecond)
	space = space.Nodes(5, 5).Clients(2, 2).Latency(0, time.Millisecond).Edit(twoRegions)
	simtest.Property(t, func(rt *rapid.T) {
		simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), nil)
	})
}

// twoRegions puts c2, D and E 35 ms from the other machines.
func twoRegions(sc *sim.Scenario) {
	west := map[string]bool{"c2": true, "D": true, "E": true}
	far := network.Path{Delay: network.Delay{Min: clock.Duration(35 * time.Millisecond)}}
	sc.Network.Paths = map[string]network.Path{}
	for _, c := range sc.Clients {
		for _, n := range sc.Nodes {
			if west[c.Name] != west[n.Name] {
				sc.Network.Paths[c.Name+">"+n.Name] = far
				sc.Network.Paths[n.Name+">"+c.Name] = far
			}
		}
	}
}
