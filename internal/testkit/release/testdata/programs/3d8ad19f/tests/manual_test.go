// Package tests has what the manual of 3d8ad19f adds to that of c20d61c. Its guides are among its examples.
package tests

import (
	"context"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// export holds a lock of 10 s, and stops a little early.
func export(allowance time.Duration) sim.Workload {
	return func(p *sim.Process) {
		const ttl = 10 * time.Second
		deadline := p.Clock().Now().Add(ttl - allowance) // before the request
		if !simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), ttl).Val() {
			return
		}
		if left := p.Clock().Until(deadline); left > 0 {
			defer p.Critical("export")()
			p.Sleep(left)
		}
	}
}

func TestCorrectMinMargin(t *testing.T) {
	simtest.Check(t, sim.Service(), export(300*time.Millisecond), simtest.MinMargin(100*time.Millisecond))
}

func TestCorrectWithBetterClocks(t *testing.T) {
	space := sim.Service().Drift(200 * clock.PPM).Skew(500 * time.Millisecond)
	simtest.Check(t, space, export(20*time.Millisecond), simtest.MinMargin(10*time.Millisecond))
}

func TestBuggyAllowance(t *testing.T) { simtest.Check(t, sim.Service(), export(20*time.Millisecond)) }

// A server that restarts without its keys loses the order. The test goes on to look for other ways to lose it.
func TestCorrectAccept(t *testing.T) {
	simtest.Check(t, sim.Service().Recovery(time.Minute), storeOrder, simtest.Accept("the order is stored", "A crashed"))
}

func TestBuggyOrderIsLost(t *testing.T) {
	simtest.Check(t, sim.Service().Recovery(time.Minute), storeOrder)
}

func storeOrder(p *sim.Process) {
	rdb, order := simredis.Client(p, "A"), "order:"+p.Name()
	if rdb.Set(p.Context(), order, "paid", 0).Err() == nil {
		p.Eventually("the order is stored", func() error { return rdb.Get(context.Background(), order).Err() })
	}
}
