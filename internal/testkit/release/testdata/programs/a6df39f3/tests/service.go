// Package tests has what a user of a6df39f3 could write. This file is the code under test.
package tests

import (
	"sync/atomic"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simredis"

	"github.com/jonboulle/clockwork"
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

// beat wakes on a ticker, and checks that no duration on its clock is negative.
func beat(p *sim.Process, c clockwork.Clock) {
	ticker := c.NewTicker(time.Second)
	defer ticker.Stop()
	for range 5 {
		last := c.Now()
		select {
		case <-ticker.Chan():
		case <-p.Context().Done():
			return
		}
		simredis.Client(p, "A").Set(p.Context(), "alive:"+p.Name(), 1, ttl)
		if c.Since(last) < 0 {
			p.Fatalf("time has run backwards")
		}
	}
}
