// Package tests has what a user of 0dfaf381 could write. This file is the code under test.
package tests

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"
)

const ttl = 10 * time.Second

var (
	unlock = redis.NewScript(`if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`)
	renew  = redis.NewScript(`if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("PEXPIRE", KEYS[1], ARGV[2]) end return 0`)
)

// withLease runs work if it gets the lease, and releases that afterwards. No other call may use the same owner.
func withLease(ctx context.Context, rdb *redis.Client, owner string, work func(context.Context)) {
	valid, cancel := context.WithTimeout(ctx, ttl-time.Second)
	defer cancel()
	if rdb.SetNX(valid, "lock", owner, ttl).Val() && valid.Err() == nil {
		work(valid)
		unlock.Run(ctx, rdb, []string{"lock"}, owner)
	}
}

// lead runs work for as long as it can renew the lease.
func lead(ctx context.Context, rdb *redis.Client, owner string, work func(context.Context)) {
	const validity = ttl - time.Second
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	expiry := time.AfterFunc(validity, cancel)
	defer expiry.Stop()
	if !rdb.SetNX(ctx, "leader", owner, ttl).Val() || ctx.Err() != nil {
		return
	}
	go func() {
		for sleep(ctx, ttl/3) {
			sent := time.Now()
			if renew.Run(ctx, rdb, []string{"leader"}, owner, ttl.Milliseconds()).Val() == int64(1) {
				expiry.Reset(validity - time.Since(sent))
			}
		}
	}()
	work(ctx)
}

// sleep reports whether the time has passed before the context has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// price gives up after a second. Without a buffer, its goroutine then stays for good.
func price(ctx context.Context, rdb *redis.Client, buffer int) string {
	result := make(chan string, buffer)
	go func() { result <- rdb.Get(ctx, "price").Val() }()
	select {
	case value := <-result:
		return value
	case <-time.After(time.Second):
		return ""
	}
}
