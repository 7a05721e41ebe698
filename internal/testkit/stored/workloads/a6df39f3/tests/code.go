package tests

import (
	"sync/atomic"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simredis"
)

const ttl, ms = 5 * time.Second, time.Millisecond

// stamped is a lease in sim.Shared. Its holder stores when it expires, and stops earlier by an allowance.
func stamped(allowance time.Duration) sim.Workload {
	return func(p *sim.Process) {
		row := sim.Shared(p, "row", func() *atomic.Int64 { return new(atomic.Int64) })
		for p.Sleep(100*ms) == nil {
			now, expires := p.WallClock().Now(), row.Load()
			if now.UnixMilli() > expires && row.CompareAndSwap(expires, now.Add(ttl).UnixMilli()) {
				defer p.Critical("export")()
				p.Sleep(ttl - allowance)
				return
			}
		}
	}
}

// timed takes a key in Redis, and works until a deadline. With inUTC, the deadline loses its monotonic reading.
func timed(inUTC bool) sim.Workload {
	return func(p *sim.Process) {
		c := p.WallClock()
		deadline := c.Now().Add(ttl - time.Second)
		if inUTC {
			deadline = deadline.UTC()
		}
		if simredis.Client(p, "A").SetNX(p.Context(), "k", p.Name(), ttl).Val() && c.Now().Before(deadline) {
			defer p.Critical("k")()
			for c.Now().Before(deadline) && clock.Sleep(p.Context(), c, 100*ms) == nil {
			}
		}
	}
}
