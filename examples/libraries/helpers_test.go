package libraries

import (
	"context"
	"os"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/scenario"
)

// faulty has one server, and no suspends: the monotonic clock stops in one, so package time cannot withstand them.
func faulty(ttl time.Duration) sim.Space {
	return sim.Faulty().Nodes(1, 1).Clients(2, 3).TTL(ttl).Factor(0.01).Without(scenario.Suspend)
}

// sleep waits for d of package time, and returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// meantToFail skips a test that shows a bug, unless FAIL=1 is set.
func meantToFail(t *testing.T) {
	t.Helper()
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
}
