package libraries

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
	"github.com/ulule/limiter/v3"
	limiterredis "github.com/ulule/limiter/v3/drivers/store/redis"
)

var withoutCrashes = faulty(5 * time.Second).Without(scenario.Crash) // the count outlives any quarantine

func refuseOnError(ctx context.Context, l *limiter.Limiter) bool {
	result, err := l.Get(ctx, "api")
	return err == nil && !result.Reached
}

func ignoreError(ctx context.Context, l *limiter.Limiter) bool {
	result, _ := l.Get(ctx, "api")
	return !result.Reached
}

func TestLimiter(t *testing.T) {
	simtest.RequireMachines(t)
	simtest.Check(t, withoutCrashes, handleRequests(refuseOnError))
}

// Every request is admitted while the server cannot be reached.
//
// To see the report: FAIL=1 go tool replay test -run TestLimiterMisuse -rapid.checks=2000 -rapid.seed=1 -rapid.nofailfile
func TestLimiterMisuse(t *testing.T) {
	meantToFail(t)
	simtest.RequireMachines(t)
	simtest.Check(t, withoutCrashes, handleRequests(ignoreError))
}

func handleRequests(admit func(context.Context, *limiter.Limiter) bool) sim.Workload {
	rate := limiter.Rate{Limit: 5, Period: 24 * time.Hour}
	return func(p *sim.Process) {
		admitted := p.Shared("admitted", func() any { return new(atomic.Int64) }).(*atomic.Int64)
		client := redis.NewClient(&redis.Options{Addr: "A:6379"})
		defer client.Close()
		store, err := limiterredis.NewStore(client)
		if err != nil {
			return
		}
		limit := limiter.New(store, rate)
		var handlers sync.WaitGroup
		for range 3 {
			handlers.Go(func() {
				for i := 0; i < 3 && sleep(p.Context(), 2*time.Second); i++ {
					if admit(p.Context(), limit) && admitted.Add(1) > rate.Limit {
						p.Fatalf("more than %d requests were admitted", rate.Limit)
					}
				}
			})
		}
		handlers.Wait()
	}
}
