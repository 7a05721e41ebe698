package simlock_test

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simredis"
)

// inTest gives the example the *testing.T that it needs. TestExample sets it.
var inTest func(test func(t *testing.T))

// TestExample runs the example, which go test would only compile.
func TestExample(t *testing.T) {
	testkit.Long(t)
	machines.Need(t)
	inTest = func(test func(t *testing.T)) { test(t) }
	ExampleTest()
}

// This tests a lock that is one key in Redis. The test file must also import _ "driftlock/sim/simtest/full".
func ExampleTest() {
	const unlock = `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`
	open := func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
		server := simredis.Client(p, "A")
		return simlock.Client{Acquire: func(ctx context.Context) (simlock.Lease, error) {
			owner := rand.Text()
			if !server.SetNX(ctx, "job", owner, ttl).Val() {
				return simlock.Lease{}, errors.New("not acquired")
			}
			return simlock.Lease{Release: func(ctx context.Context) error {
				return server.Eval(ctx, unlock, []string{"job"}, owner).Err()
			}}, nil
		}}, nil
	}
	inTest(func(t *testing.T) {
		simlock.Test(t, simlock.Lock{Open: open})
	})
}
