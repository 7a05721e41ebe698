package driftlock_test

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/alicebob/miniredis/v2"
	"github.com/jonboulle/clockwork"
	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

// A lock is trusted for a little less than its TTL, because clocks drift. The drift factor says
// how much less. Each test here searches for a scenario that disproves this, and rapid shrinks its clocks and
// latencies if there is one. To search longer, add -rapid.checks=100000.

// TestNoScenarioBreaksTheDriftFactor: if clocks drift no more than the factor allows for, two
// clients never hold the lock at once, however messages are delayed or lost.
func TestNoScenarioBreaksTheDriftFactor(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		factor := rapid.SampledFrom([]string{"0.01", "0.001", "0.2"}).Draw(rt, "drift factor")
		sc := simtest.Scenarios(sim.DriftCovered().Factor(factor)).Draw(rt, "scenario")
		simtest.Run(t, rt, sc, nil)
	})
}

// TestDefaultFactorCoversHalfAPercent: with the factor 0.01, a holder may use all of its validity while each
// clock is within 0.5 % of true time. Raise the bound to see a violation shrunk and explained.
func TestDefaultFactorCoversHalfAPercent(t *testing.T) {
	rates := simtest.Rates(5000 * clock.PPM)
	rapid.Check(t, func(rt *rapid.T) {
		sc := scenario.Plain(2, 1) // two clients, one server
		sc.Clients[0].Clock.Rate = rates.Draw(rt, "clock of c1")
		sc.Nodes[0].Clock.Rate = rates.Draw(rt, "clock of the server")
		sc.Network = simtest.Networks(5*time.Millisecond, 0.05).Draw(rt, "network")
		sc.Faults = simtest.Faults(sc, "pause", "death").Draw(rt, "faults")
		ttl := time.Duration(rapid.IntRange(1, 30).Draw(rt, "TTL in seconds")) * time.Second

		simtest.Run(t, rt, sc, func(p *sim.Process) {
			if token, err := p.Lock().TryAcquire(p.Context(), "k", ttl); err == nil {
				p.Sleep(token.Remaining())
			}
		})
	})
}

// TestMoreDriftBreaksIt: if clocks may drift by up to 20 % more than the factor allows for, the same
// generator soon draws a lock that is trusted for too long.
func TestMoreDriftBreaksIt(t *testing.T) {
	for seed := range 100 {
		verdict, err := sim.Test(simtest.Scenarios(sim.DriftWide()).Example(seed))
		if err != nil {
			t.Fatal(err)
		}
		if !verdict.OK() {
			return
		}
	}
	t.Fatal("no violation in 100 scenarios")
}

// TestDriftFactorIsTheLimit needs no simulator. A holder's clock runs slow. At the last
// moment at which it still trusts its lock, a rival asks for the same lock. The rival
// gets it only if the clock is slower than the holder's drift factor covers.
func TestDriftFactorIsTheLimit(t *testing.T) {
	var servers []*miniredis.Miniredis
	for range 3 {
		servers = append(servers, miniredis.RunT(t))
	}
	rapid.Check(t, func(t *rapid.T) {
		factor := rapid.Int64Range(0, 30).Draw(t, "drift factor in %")
		slow := rapid.Int64Range(0, 30).Draw(t, "how slow the holder's clock is, in %")
		world := clockwork.NewFakeClock()
		for _, server := range servers {
			server.FlushAll()
		}
		holder := newLock(t, servers, clock.Drifting(world, clock.Ratio(100-slow, 100)), factor)
		token, err := holder.TryAcquire(t.Context(), "k", 10*time.Second)
		if err != nil {
			t.Fatal(err)
		}

		lastMoment := token.Remaining()*100/time.Duration(100-slow) - time.Millisecond
		world.Advance(lastMoment)
		for _, server := range servers {
			server.FastForward(lastMoment)
		}

		_, err = newLock(t, servers, world, 1).TryAcquire(t.Context(), "k", 10*time.Second)
		if twoHolders := token.Valid() && err == nil; twoHolders != (slow > factor) {
			t.Fatalf("two holders: %v; the rival's error: %v", twoHolders, err)
		}
	})
}

func newLock(t *rapid.T, servers []*miniredis.Miniredis, c clockwork.Clock, factorPercent int64) *redlock.DistributedLock {
	var locks []*redlock.Lock
	for _, server := range servers {
		client := redis.NewClient(&redis.Options{Addr: server.Addr()})
		t.Cleanup(func() { client.Close() })
		locks = append(locks, redlock.NewLock(client))
	}
	factor := redlock.WithClockDriftFactor(float64(factorPercent) / 100)
	lock := redlock.NewDistributedLock(locks, redlock.WithClock(c), factor, redlock.WithClockDriftBuffer(0))
	t.Cleanup(func() { lock.Close() })
	return lock
}
