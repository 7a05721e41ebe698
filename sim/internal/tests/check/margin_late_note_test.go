package check_test

import (
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// TestPauseAtARivalsCallIsNoWrongResult: the goroutines get their answers in one batch. A pause at the next request of one
// goroutine stops the others between the lock's last check and the simulator's note of its result.
func TestPauseAtARivalsCallIsNoWrongResult(t *testing.T) {
	onMachines(t)
	check(t, sim.Service().Clients(1, 1), 20, func(p *sim.Process) {
		rdb := redis.NewClient(simredis.Options(p, "A"))
		defer rdb.Close()
		lock := redlock.NewLock(rdb)
		defer lock.Close()
		var group sync.WaitGroup
		for _, key := range []string{"a", "b", "c", "d"} {
			group.Go(func() {
				if token, err := lock.TryAcquire(p.Context(), key, time.Second); err == nil {
					lock.TryExtend(p.Context(), key, token, time.Second)
					lock.Release(p.Context(), key, token)
				}
			})
		}
		group.Wait()
	}, simtest.AllowWarnings("no-control")).passes(t)
}
