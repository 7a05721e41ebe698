package tests

import (
	"context"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyFake", F: TestBuggyFake},
}

const ttl = time.Minute

// claim takes a lease in a fake on server A.
func claim(ctx context.Context, p *sim.Process) (bool, error) {
	expires := sim.Shared(p, "expires", func() *time.Time { return new(time.Time) })
	return sim.Call(ctx, p, "A", "Claim", func(now time.Time) (bool, error) {
		if now.Before(*expires) {
			return false, nil
		}
		*expires = now.Add(ttl)
		return true, nil
	})
}

// export works for half of its lease. With fromReply, it counts that from the reply, however late that is.
func export(fromReply bool) sim.Workload {
	return func(p *sim.Process) {
		c := p.WallClock()
		for p.Sleep(time.Second) == nil {
			began := c.Now()
			if isClaimed, _ := claim(p.Context(), p); !isClaimed {
				continue
			}
			if fromReply {
				began = c.Now()
			}
			if left := ttl/2 - c.Since(began); left > 0 {
				defer p.Critical("export")()
				p.Sleep(left)
			}
			return
		}
	}
}

func TestBuggyFake(t *testing.T) { simtest.Check(t, sim.Service().TTL(ttl), export(true)) }
