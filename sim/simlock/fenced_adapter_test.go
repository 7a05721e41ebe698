package simlock_test

import (
	"context"
	"crypto/rand"
	"time"

	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simredis"

	"github.com/redis/go-redis/v9"
)

// This file has the adapter with fencing tokens that the manual shows. TestSafeTokens runs it.

// One script takes the key and increments the counter, so no pause can come between the two.
var lockScript = redis.NewScript(`
	if redis.call("SET", KEYS[1], ARGV[1], "NX", "PX", ARGV[2]) then
		return redis.call("INCR", KEYS[2])
	end`)

var unlockScript = redis.NewScript(`
	if redis.call("GET", KEYS[1]) == ARGV[1] then
		return redis.call("DEL", KEYS[1])
	end
	return 0`)

func openFenced(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
	server, keys := simredis.Client(p, "A"), []string{"job", "job:fence"}
	acquire := func(ctx context.Context) (simlock.Lease, error) {
		owner := rand.Text()
		token, err := lockScript.Run(ctx, server, keys, owner, ttl.Milliseconds()).Uint64()
		if err != nil { // redis.Nil if another owner has the key
			return simlock.Lease{}, err
		}
		return simlock.Lease{
			Release: func(ctx context.Context) error { return unlockScript.Run(ctx, server, keys, owner).Err() },
			Fence:   func() (uint64, bool) { return token, true },
		}, nil
	}
	return simlock.Client{Acquire: acquire}, nil
}
