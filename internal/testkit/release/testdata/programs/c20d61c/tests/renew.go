package tests

import (
	"context"
	"crypto/rand"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// WithRenewedLock runs work under a lock that a goroutine renews.
//
// Correct because work stops 2 % before a TTL has passed, on the monotonic clock, since the last request that
// succeeded was sent; and only the owner renews or deletes the key.
func WithRenewedLock(ctx context.Context, rdb *redis.Client, bug Bug, work func(context.Context) error) error {
	const key, ttl = "lock:export", 10 * time.Second
	valid, every := ttl-ttl/50, ttl/3
	switch bug {
	case "NoMargin":
		valid = ttl
	case "RenewLate": // renews just when the key ends, and allows the renewal a second
		every, valid = ttl, ttl+time.Second
	}
	owner := rand.Text()
	asked := time.Now()
	for !rdb.SetNX(ctx, key, owner, ttl).Val() {
		if err := sleep(ctx, 250*time.Millisecond); err != nil {
			return err
		}
		asked = time.Now()
	}
	defer unlock(ctx, rdb, key, owner)
	if time.Since(asked) >= valid {
		return errLost
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var trust func(until time.Time)
	if bug == "WallClock" { // an atomic int64 loses the monotonic reading
		var deadline atomic.Int64
		trust = func(until time.Time) { deadline.Store(until.UnixMilli()) }
		go func() {
			for sleep(ctx, 50*time.Millisecond) == nil && time.Now().UnixMilli() < deadline.Load() {
			}
			cancel()
		}()
	} else {
		timer := time.AfterFunc(valid, cancel)
		defer timer.Stop()
		trust = func(until time.Time) { timer.Reset(time.Until(until)) }
	}
	trust(asked.Add(valid))
	go func() {
		for sleep(ctx, every) == nil {
			asked := time.Now()
			var n int
			var err error
			if bug == "AnyOwner" {
				n, err = rdb.Do(ctx, "PEXPIRE", key, ttl.Milliseconds()).Int()
			} else {
				n, err = extend.Run(ctx, rdb, []string{key}, owner, ttl.Milliseconds()).Int()
			}
			switch {
			case err == nil && n == 0:
				cancel()
			case err == nil || bug == "ErrorRenews":
				trust(asked.Add(valid))
			}
		}
	}()
	return work(ctx)
}
