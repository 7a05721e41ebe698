// Package injection has the manual's examples of an injected clock and transport, and of scenarios that are built by hand.
package injection

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// TestInjectedClockAndTransport: the default drift factor covers a clock that is 0.5 % slow.
func TestInjectedClockAndTransport(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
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
	rapid.Check(t, func(rt *rapid.T) {
		const second = clock.Duration(time.Second)
		sc := scenario.Plain(1, 3)
		sc.Faults = []scenario.Fault{{Kind: "pause", On: "c1", At: second, For: 12 * second}}
		simtest.Run(t, rt, sc, func(p *sim.Process) {
			token, err := p.Lock().Acquire(p.Context(), "k", 10*time.Second)
			p.Sleep(2 * time.Second) // returns at 13 s
			if err != nil || token.Valid() {
				p.Fatalf("want an expired token; error: %v", err)
			}
		})
	})
}

// TestValidityIsTheFormula: a token is valid for its TTL, less the time to acquire, 1 % of the TTL and 2 ms.
func TestValidityIsTheFormula(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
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

// TestFactorCoversSteps confirms the factor that tune advises for a drift of 300 ppm and clock steps of 40 ms. It adds the
// steps itself, because no method of a space sets the size of a server's step. With a factor of 0.005, it fails.
func TestFactorCoversSteps(t *testing.T) {
	space := sim.Drift(300 * clock.PPM).TTL(5 * time.Second).Factor("0.017")
	rapid.Check(t, func(rt *rapid.T) {
		const millisecond = clock.Duration(time.Millisecond)
		sc := simtest.Scenarios(space).Draw(rt, "scenario")
		at := clock.Duration(rapid.IntRange(100, 4500).Draw(rt, "time of the step")) * millisecond
		for _, server := range sc.Nodes {
			sc.Faults = append(sc.Faults, scenario.Fault{Kind: "step", On: server.Name, At: at, By: 40 * millisecond})
		}
		simtest.Run(t, rt, sc, nil)
	})
}
