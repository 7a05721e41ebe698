package sweep

// The jobs of a sweep together have as many events as one run may have, so more cores need no more memory. With 8 jobs, each run may
// have an eighth. If one needs more, it is dropped, and the sweep goes on from that run with fewer jobs. The result is the same.

import (
	"sync/atomic"

	"driftlock/sim/internal/run/world"
)

// sharedEvents is a variable for tests.
var sharedEvents = world.MaxEvents

// shareOfEvents returns the limit of one of several jobs. A run that reaches it stores how many events it needs.
func shareOfEvents(jobs int, needed *atomic.Int64) world.Option {
	if jobs == 1 {
		return world.All()
	}
	share := sharedEvents / jobs
	return world.WithFewerEvents(share, func(expected int64) { needed.Store(max(expected, int64(share))) })
}

// fewerJobs returns how many jobs leave room for runs that need so many events. That number is an estimate, so the jobs are at least halved.
func fewerJobs(jobs int, needed int64) int {
	return max(1, min(jobs/2, int(int64(sharedEvents)/needed)))
}
