package simtest_test

import (
	"context"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// These are the examples of docs/property-tests.md and docs/spaces.md.

func TestFencedExample(t *testing.T) {
	setFlag(t, "rapid.checks", "30")
	setFlag(t, "rapid.seed", "1")
	simtest.Check(t, sim.Faulty(), func(p *sim.Process) {
		lock := p.Lock(redlock.WithFencing())
		redlock.Do(p.Context(), lock, "customer-7", 5*time.Second, func(ctx context.Context, tok redlock.Token) error {
			fence, _ := tok.Fence()
			return p.Resource("ledger").WriteFenced(ctx, fence)
		})
	}, simtest.ForCorrectness())
}

func TestLockKeysExample(t *testing.T) {
	setFlag(t, "rapid.checks", "30")
	setFlag(t, "rapid.seed", "1")
	simtest.Check(t, sim.Faulty().Nodes(1, 1), func(p *sim.Process) {
		client := simredis.Client(p, "A")
		p.Sleep(time.Duration(p.Rand("start", 10)) * time.Second)
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 4*time.Second) // with 9 s, the test fails
		defer cancel()
		if client.SetNX(ctx, "lock:orders", p.Name(), 5*time.Second).Val() {
			p.Sleep(time.Duration(p.Rand("work", 8)) * time.Second)
			p.Resource("orders").Write(ctx)
		}
	}, simtest.LockKeys("lock:*"))
}

func TestCriticalExample(t *testing.T) {
	setFlag(t, "rapid.checks", "30")
	setFlag(t, "rapid.seed", "1")
	space := sim.Faulty().Nodes(5, 5).Clients(2, 4).
		Latency(time.Millisecond, 20*time.Millisecond).Loss(0.01).
		With("partition").Without("suspend")
	simtest.Check(t, space, func(p *sim.Process) {
		work := func(ctx context.Context) error {
			defer p.Critical("orders")()
			return clock.Sleep(ctx, p.Clock(), 7*time.Second)
		}
		redlock.Do(p.Context(), p.Lock(), "orders", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			return work(ctx)
		})
	})
}

func TestRunExample(t *testing.T) {
	setFlag(t, "rapid.checks", "30")
	setFlag(t, "rapid.seed", "1")
	rapid.Check(t, func(rt *rapid.T) {
		sc := simtest.Scenarios(sim.Tame().ForWorkload().TTL(5*time.Second)).Draw(rt, "scenario")
		parcels := rapid.IntRange(1, 20).Draw(rt, "parcels")

		simtest.Run(t, rt, sc, func(p *sim.Process) {
			redlock.Do(p.Context(), p.Lock(), "order", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
				time.Sleep(time.Duration(parcels) * time.Second)
				return p.Resource("warehouse").Write(ctx)
			})
		})
	})
}
