package libraries

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

func TestWorker(t *testing.T) {
	simtest.RequireMachines(t)
	space := sim.Drift(2*clock.Percent).Nodes(1, 1).Clients(2, 3) // clocks within 2 %
	simtest.Check(t, space, func(p *sim.Process) {
		client := redis.NewClient(&redis.Options{Addr: "A:6379"})
		defer client.Close()
		for p.Context().Err() == nil {
			asked := time.Now()
			if client.SetNX(p.Context(), "lock", p.Name(), time.Second).Val() {
				defer p.Critical("work")()
				time.Sleep(950*time.Millisecond - time.Since(asked)) // 970 ms would fail
				return
			}
			time.Sleep(50 * time.Millisecond)
		}
	})
}
