package x

import (
	"context"
	"driftlock/redlock"
	"github.com/redis/go-redis/v9"
	"time"
)

func F(ctx context.Context, client1, client2, client3 *redis.Client) error {

	dl := redlock.NewDistributedLock([]*redlock.Lock{
		redlock.NewLock(client1), redlock.NewLock(client2), redlock.NewLock(client3), // redis.NewClient(…) of go-redis v9
	}, redlock.WithClockDriftFactor(0.01))

	token, err := dl.Acquire(ctx, "my-critical-resource", 10*time.Second)
	if err != nil {
		return err // errors.Is: ErrLockAlreadyHeld, ErrNoQuorum, ErrValidityExpired, …
	}
	defer dl.Release(ctx, "my-critical-resource", token)
	return err
}
