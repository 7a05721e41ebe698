package imported

import (
	"context"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggy", F: TestBuggy},
}

// export dials Redis by its name, and keeps its deadline with package time.
func export(validity time.Duration) sim.Workload {
	return func(p *sim.Process) {
		rdb := redis.NewClient(&redis.Options{Addr: "A:6379"})
		defer rdb.Close()
		ctx, cancel := context.WithTimeout(p.Context(), validity)
		defer cancel()
		if rdb.SetNX(ctx, "lock", p.Name(), 10*time.Second).Val() && ctx.Err() == nil {
			defer p.Critical("export")()
			<-ctx.Done()
		}
	}
}

// This test saved the file in testdata/driftlock. It fails only if package time drifts.
func TestBuggy(t *testing.T) { simtest.Check(t, sim.Service(), export(9920*time.Millisecond)) }
