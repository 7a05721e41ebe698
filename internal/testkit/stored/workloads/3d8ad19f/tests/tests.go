package tests

import (
	"context"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyAllowance", F: TestBuggyAllowance},
	{Name: "TestBuggyOrderIsLost", F: TestBuggyOrderIsLost},
}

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

func TestBuggyAllowance(t *testing.T) { simtest.Check(t, sim.Service(), export(20*time.Millisecond)) }

func TestBuggyOrderIsLost(t *testing.T) {
	simtest.Check(t, sim.Service().Recovery(time.Minute), storeOrder)
}

func storeOrder(p *sim.Process) {
	rdb, order := simredis.Client(p, "A"), "order:"+p.Name()
	if rdb.Set(p.Context(), order, "paid", 0).Err() == nil {
		p.Eventually("the order is stored", func() error { return rdb.Get(context.Background(), order).Err() })
	}
}
