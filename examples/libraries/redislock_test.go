package libraries

import (
	"testing"
	"time"

	"driftlock/examples/libraries/internal/suite"
	"driftlock/sim"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"
)

// The misuse keeps its deadline as a Unix time, which has no monotonic reading.
func TestRedislock(t *testing.T) {
	suite.Subject{
		Space:   faulty(2 * time.Second),
		Correct: workInBatches(func(deadline time.Time) time.Time { return deadline }),
		Misuse:  workInBatches(func(deadline time.Time) time.Time { return time.UnixMilli(deadline.UnixMilli()) }),
		Report:  `two-holders.*Cause:.*clock of c\d (jump|st|was)`,
	}.Run(t)
}

// faulty has one server, and no suspends: the monotonic clock stops in one, so package time cannot withstand them.
func faulty(ttl time.Duration) sim.Space {
	return sim.Faulty().Nodes(1, 1).Clients(2, 3).TTL(ttl).Factor("0.01").Without("suspend")
}

func workInBatches(store func(deadline time.Time) time.Time) sim.Workload {
	return func(p *sim.Process) {
		ctx, client := p.Context(), redis.NewClient(&redis.Options{Addr: "A:6379"})
		defer client.Close()
		for i := 0; i < 8 && suite.Sleep(ctx, 500*time.Millisecond); i++ {
			deadline := store(time.Now().Add(1500 * time.Millisecond))
			lock, err := redislock.Obtain(ctx, client, "import", 2*time.Second, nil)
			if err != nil {
				continue
			}
			for ctx.Err() == nil && time.Now().Before(deadline) {
				leave := p.Critical("import")
				time.Sleep(250 * time.Millisecond)
				leave()
			}
			lock.Release(ctx)
		}
	}
}
