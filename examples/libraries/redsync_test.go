package libraries

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/examples/libraries/internal/suite"
	"driftlock/sim"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

// Clocks within 5 % of true time need a drift factor of 0.1. The misuse keeps redsync's default of 0.01.
func TestRedsync(t *testing.T) {
	suite.Subject{
		Space:   faulty(time.Second).Nodes(3, 3).Clients(2, 2).Drift(50_000 * clock.PPM).Factor("0.1"),
		Correct: workUntilExpiry(redsync.WithDriftFactor(0.11)),
		Misuse:  workUntilExpiry(),
		Report:  `two-holders.*Cause:.* clocks? of .* (fast|slow)`,
	}.Run(t)
}

func workUntilExpiry(options ...redsync.Option) sim.Workload {
	options = append(options, redsync.WithExpiry(time.Second), redsync.WithTries(10))
	return func(p *sim.Process) {
		var pools []redsyncredis.Pool
		for _, name := range p.Nodes() {
			client := redis.NewClient(&redis.Options{Addr: name + ":6379"})
			defer client.Close()
			pools = append(pools, goredis.NewPool(client))
		}
		mutex := redsync.New(pools...).NewMutex("report", options...)
		if mutex.LockContext(p.Context()) != nil {
			return
		}
		defer mutex.UnlockContext(p.Context())
		defer p.Critical("report")()
		time.Sleep(time.Until(mutex.Until()))
	}
}
