package tests

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

// The scripts that can release a lease. The second does not ask who owns it.
var (
	deleteOwn = redis.NewScript(`if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`)
	deleteAny = redis.NewScript(`return redis.call("DEL", KEYS[1])`)
)

func acquire(ctx context.Context, rdb *redis.Client, ttl time.Duration) (owner string, err error) {
	owner = rand.Text()
	isGranted, err := rdb.SetNX(ctx, "lock", owner, ttl).Result()
	if err == nil && !isGranted {
		err = errors.New("the lock is held")
	}
	return owner, err
}
