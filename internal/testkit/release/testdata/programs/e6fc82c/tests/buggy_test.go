package tests

import (
	"context"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

func TestBuggyShip(t *testing.T) {
	simtest.Check(t, sim.Faulty(), func(p *sim.Process) {
		lock := p.Lock()
		token, err := lock.Acquire(p.Context(), "order-7", 10*time.Second)
		if err != nil {
			return
		}
		defer lock.Release(p.Context(), "order-7", token)
		time.Sleep(12 * time.Second)
		p.Resource("warehouse").Write(p.Context())
	})
}

func TestBuggyDriftFactor(t *testing.T) { simtest.Check(t, sim.DriftWide(), nil) }

func TestBuggyUnfenced(t *testing.T) { simtest.Check(t, sim.Faulty(), bill, simtest.ForCorrectness()) }

func TestBuggyOneToken(t *testing.T) {
	simtest.Check(t, sim.Faulty(), overlapsFenced(func(uint64) uint64 { return 7 }))
}

func TestBuggyLateWrite(t *testing.T) {
	simtest.Check(t, sim.Faulty(), withSetNX(5*time.Second, writesLate), simtest.LockKeys("lock:*"))
}

func TestBuggyLongSection(t *testing.T) {
	simtest.Check(t, sim.Faulty(), withSetNX(5*time.Second, worksTooLong))
}

func TestBuggyOwnCheck(t *testing.T) {
	simtest.Check(t, sim.Faulty(), func(p *sim.Process) {
		under(p, "k", 5*time.Second, func(ctx context.Context, _ redlock.Token) error {
			charge(p, p.Context())
			if ctx.Err() != nil && p.Context().Err() == nil {
				p.Fatalf("charged without the lock")
			}
			return nil
		})
	})
}

func TestBuggyOnMachinesBareDelete(t *testing.T) {
	simtest.RequireMachines(t)
	bareDelete := func(ctx context.Context, c *redis.Client, _ string) { c.Del(ctx, setNXKey) }
	simtest.Check(t, oneServer, textbook(bareDelete), simtest.LockKeys("lock:*"))
}

func TestBuggyOnMachinesDrift(t *testing.T) {
	simtest.RequireMachines(t)
	simtest.Check(t, sim.Drift(20_000*clock.PPM).Nodes(1, 1).Clients(2, 3), func(p *sim.Process) {
		for client := dial(p); p.Context().Err() == nil; time.Sleep(5 * time.Millisecond) {
			asked := time.Now()
			if client.SetNX(p.Context(), "lock", p.Name(), time.Second).Val() {
				defer p.Critical("work")()
				time.Sleep(time.Second - time.Since(asked))
				return
			}
		}
	})
}
