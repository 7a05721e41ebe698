// Package gozero tests the RedisLock of go-zero, which keeps a client for each address in a package variable.
package gozero

import (
	"context"
	"os"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/zeromicro/go-zero/core/stores/redis"
)

// ownClients names the package that caches them.
var ownClients = simtest.OwnVariables("github.com/zeromicro/go-zero/core/stores/redis")

// update changes a row under a lock of five seconds, and gives up after some time.
func update(limit time.Duration) sim.Workload {
	return func(p *sim.Process) {
		store := redis.New("A:6379")
		for p.Sleep(time.Second) == nil {
			// A RedisLock keeps its owner value, so a late release would delete its next lock.
			lock := redis.NewRedisLock(store, "lock")
			lock.SetExpire(5)
			ctx, cancel := context.WithTimeout(p.Context(), limit)
			if held, _ := lock.AcquireCtx(ctx); held {
				if row := p.Resource("row"); row.Read(ctx) == nil && p.Sleep(time.Second) == nil {
					row.Write(ctx)
				}
				lock.Release()
			}
			cancel()
		}
	}
}

func TestWithinTheTTL(t *testing.T) {
	simtest.Check(t, sim.Service(), update(4*time.Second), ownClients, simtest.LockKeys("lock"))
}

// To see the report: FAIL=1 go tool replay test -run TestBeyondTheTTL -rapid.seed=1 -rapid.nofailfile
func TestBeyondTheTTL(t *testing.T) {
	meantToFail(t)
	simtest.Check(t, sim.Service(), update(time.Minute), ownClients, simtest.LockKeys("lock"))
}

func TestSharedClients(t *testing.T) {
	meantToFail(t)
	simtest.Check(t, sim.Service(), update(4*time.Second), simtest.LockKeys("lock"))
}

// meantToFail skips a test that shows a bug, unless FAIL=1 is set.
func meantToFail(t *testing.T) {
	t.Helper()
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
}
