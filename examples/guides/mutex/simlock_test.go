package mutex

import (
	"context"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simredis"
	_ "driftlock/sim/simtest/full"

	"github.com/redis/go-redis/v9"
)

// factor is the drift factor under test. Set it to 0.01 to see TestLock and TestDrift fail.
var factor = 0.02

func newMutex(p *sim.Process, ttl time.Duration, factor float64) *Mutex {
	m := &Mutex{Clock: p.Clock(), Key: "job", TTL: ttl, Factor: factor}
	for _, name := range p.Nodes() {
		options := simredis.Options(p, name)
		options.ContextTimeoutEnabled = true // as in production
		server := redis.NewClient(options)
		p.Cleanup(func() { server.Close() })
		m.Servers = append(m.Servers, server)
	}
	return m
}

func adapter(factor float64) simlock.Lock {
	open := func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
		m := newMutex(p, ttl, factor)
		return simlock.Client{Acquire: func(ctx context.Context) (simlock.Lease, error) {
			lease, err := m.Lock(ctx)
			if err != nil {
				return simlock.Lease{}, err
			}
			return simlock.Lease{Release: lease.Release, Lost: lease.Context().Done()}, nil
		}}, nil
	}
	return simlock.Lock{
		Open: open, Servers: 3,
		Drift: 1 * clock.Percent, // each clock is up to 1 % fast or slow
		Waits: true, AutoRenews: true, SurvivesMinority: true, SurvivesFailedRenewal: true,
	}
}

func TestLock(t *testing.T) { simlock.Test(t, adapter(factor)) }

func TestSweep(t *testing.T) { t.Log("\n", simlock.Sweep(t, adapter, 0.01, 0.015, 0.02)) }
