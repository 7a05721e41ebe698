// Package shop has its clients and its state in package variables.
package shop

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

var (
	instanceID = rand.Text()
	Redis      = redis.NewClient(&redis.Options{Addr: "A:6379"})
	release    = redis.NewScript(`if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`)
	once       sync.Once
	mu         sync.Mutex
)

// WithLock runs work under a lock in Redis, if that is free.
func WithLock(ctx context.Context, work func(context.Context)) {
	once.Do(func() { Redis.Ping(ctx) })
	valid, cancel := context.WithTimeout(ctx, 9*time.Second)
	defer cancel()
	if Redis.SetNX(valid, "lock", instanceID, 10*time.Second).Val() {
		defer release.Run(ctx, Redis, []string{"lock"}, instanceID)
		work(valid)
	}
}

// WithMutex keeps out only the goroutines of one process.
func WithMutex(ctx context.Context, work func(context.Context)) {
	mu.Lock()
	defer mu.Unlock()
	work(ctx)
}
