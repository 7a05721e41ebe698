package tests

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"
)

const ttl = 10 * time.Second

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
