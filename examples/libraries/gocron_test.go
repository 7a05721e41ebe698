package libraries

import (
	"context"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/bsm/redislock"
	"github.com/go-co-op/gocron/v2"
	"github.com/redis/go-redis/v9"
)

var slowNetwork = faulty(5*time.Second).Latency(time.Millisecond, 500*time.Millisecond).With(scenario.Slow)

// The job takes 4 s under a lock of 5 s.
func TestGocron(t *testing.T) {
	simtest.RequireMachines(t)
	simtest.Check(t, slowNetwork, schedule(800*time.Millisecond))
}

// The job starts however late the lock's reply arrives.
//
// To see the report: FAIL=1 go tool replay test -run TestGocronMisuse -rapid.checks=2000 -rapid.seed=1 -rapid.nofailfile
func TestGocronMisuse(t *testing.T) {
	meantToFail(t)
	simtest.RequireMachines(t)
	simtest.Check(t, slowNetwork, schedule(time.Hour))
}

// A locker implements gocron.Locker.
type locker struct {
	client   *redis.Client
	patience time.Duration
}

type lock struct{ *redislock.Lock }

func (l lock) Unlock(ctx context.Context) error { return l.Release(ctx) }

func (l locker) Lock(ctx context.Context, key string) (gocron.Lock, error) {
	asked := time.Now()
	held, err := redislock.Obtain(ctx, l.client, key, 5*time.Second, nil)
	if err != nil {
		return nil, err
	}
	if time.Since(asked) > l.patience {
		return nil, context.DeadlineExceeded
	}
	return lock{held}, nil
}

func schedule(patience time.Duration) sim.Workload {
	return func(p *sim.Process) {
		client := redis.NewClient(&redis.Options{Addr: "A:6379"})
		defer client.Close()
		scheduler, err := gocron.NewScheduler(gocron.WithDistributedLocker(locker{client, patience}))
		if err != nil {
			panic(err)
		}
		defer scheduler.Shutdown()
		bill := gocron.NewTask(func() {
			defer p.Critical("billing")()
			time.Sleep(4 * time.Second)
		})
		every := gocron.DurationRandomJob(time.Second, 3*time.Second)
		if _, err := scheduler.NewJob(every, bill, gocron.WithName("billing")); err != nil {
			panic(err)
		}
		scheduler.Start()
		sleep(p.Context(), 30*time.Second)
	}
}
