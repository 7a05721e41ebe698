package tests

import (
	"context"
	"errors"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

// These are the examples of the manual.

func TestCorrectFencedExample(t *testing.T) {
	simtest.Check(t, sim.Faulty(), func(p *sim.Process) {
		lock := p.Lock(redlock.WithFencing())
		redlock.Do(p.Context(), lock, "customer-7", 5*time.Second, func(ctx context.Context, tok redlock.Token) error {
			fence, _ := tok.Fence()
			return p.Resource("ledger").WriteFenced(ctx, fence)
		})
	}, simtest.ForCorrectness())
}

func TestCorrectLockKeysExample(t *testing.T) {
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

func TestCorrectCriticalExample(t *testing.T) {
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

func TestCorrectRunExample(t *testing.T) {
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

func TestCorrectOnMachinesWorker(t *testing.T) {
	simtest.RequireMachines(t)
	space := sim.Drift(20_000*clock.PPM).Nodes(1, 1).Clients(2, 3) // clocks within 2 %
	simtest.Check(t, space, func(p *sim.Process) {
		client := redis.NewClient(&redis.Options{Addr: "A:6379"})
		defer client.Close()
		for p.Context().Err() == nil {
			asked := time.Now()
			if client.SetNX(p.Context(), "lock", p.Name(), time.Second).Val() {
				defer p.Critical("work")()
				time.Sleep(950*time.Millisecond - time.Since(asked)) // 970 ms would fail
				return
			}
			time.Sleep(50 * time.Millisecond)
		}
	})
}

func TestCorrectBill(t *testing.T) {
	simtest.Check(t, sim.Faulty(), func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(), "customer-7", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			if err := clock.Sleep(ctx, p.Clock(), time.Duration(1+p.Rand("time", 9))*time.Second); err != nil {
				return err
			}
			if p.Rand("answer", 10) == 0 {
				return errors.New("no money")
			}
			return p.Resource("ledger").Write(ctx)
		})
	})
}
