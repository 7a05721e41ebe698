// Package tests has small services, written as ordinary application code. Each is correct if its Bug is empty.
package tests

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/redis/go-redis/v9"
)

// A Bug switches on one planted mistake.
type Bug string

var errLost = errors.New("the lock is lost")

var (
	release = redis.NewScript(`if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0`)
	extend  = redis.NewScript(`if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end return 0`)
)

func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
	return ctx.Err()
}

func unlock(ctx context.Context, rdb *redis.Client, key, owner string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	release.Run(ctx, rdb, []string{key}, owner)
}

func jitter(low, high time.Duration) time.Duration { return low + rand.N(high-low) }
