package tests

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

// deleteAny releases a lease without asking who owns it.
var deleteAny = redis.NewScript(`return redis.call("DEL", KEYS[1])`)

func acquire(ctx context.Context, rdb *redis.Client, ttl time.Duration) (owner string, err error) {
	owner = rand.Text()
	isGranted, err := rdb.SetNX(ctx, "lock", owner, ttl).Result()
	if err == nil && !isGranted {
		err = errors.New("the lock is held")
	}
	return owner, err
}
