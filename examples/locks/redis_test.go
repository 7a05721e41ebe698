package locks

import (
	"cmp"
	"context"
	"errors"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simredis"

	"github.com/bsm/redislock"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"
)

func TestRedlock(t *testing.T) {
	compare(t, "redlock", simlock.Lock{
		Open: openRedlock, Servers: 3, SurvivesMinority: true,
		Waits: true, AutoRenews: true, SurvivesFailedRenewal: true,
	})
}

func openRedlock(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
	var nodes []redlock.Node
	for _, client := range simredis.Clients(p) {
		nodes = append(nodes, redlock.RedisNode(client))
	}
	lock, err := redlock.New(nodes)
	do := func(ctx context.Context, work func(context.Context)) error {
		return redlock.Do(ctx, lock, "job", ttl, func(held context.Context, _ redlock.Token) error {
			work(held)
			return nil
		})
	}
	return simlock.Client{Do: do, Close: func() { lock.Close() }}, err
}

// redsync gives up after 32 attempts, so it does not promise to wait.
func TestRedsync(t *testing.T) {
	compare(t, "redsync", simlock.Lock{Open: openRedsync, Servers: 3, SurvivesMinority: true, Known: map[simlock.Property]string{
		simlock.MinorityDown: "Extend waits for a silent server, and has no timeout of its own",
		simlock.Lives:        "as for minority-down",
		simlock.Exclusion:    "all attempts of a call store the same value, so a late clean-up deletes the key",
	}})
}

func openRedsync(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
	var pools []redis.Pool
	for _, client := range simredis.Clients(p) {
		pools = append(pools, goredis.NewPool(client))
	}
	locks := redsync.New(pools...)
	return simlock.Client{Acquire: func(ctx context.Context) (simlock.Lease, error) {
		mutex := locks.NewMutex("job", redsync.WithExpiry(ttl))
		return simlock.Lease{
			Release:  func(ctx context.Context) error { return errorUnless(mutex.UnlockContext(ctx)) },
			Renew:    func(ctx context.Context) error { return errorUnless(mutex.ExtendContext(ctx)) },
			Deadline: mutex.Until,
		}, mutex.LockContext(ctx)
	}}, nil
}

func errorUnless(ok bool, err error) error {
	if ok {
		return nil
	}
	return cmp.Or(err, errors.New("refused"))
}

func TestRedislock(t *testing.T) {
	compare(t, "redislock", simlock.Lock{Open: openRedislock, Waits: true})
}

func openRedislock(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
	locker := redislock.New(simredis.Client(p, "A"))
	retry := &redislock.Options{RetryStrategy: redislock.LinearBackoff(ttl / 10)}
	return simlock.Client{Acquire: func(ctx context.Context) (simlock.Lease, error) {
		lock, err := locker.Obtain(ctx, "job", ttl, retry)
		return simlock.Lease{
			Release: lock.Release,
			Renew:   func(ctx context.Context) error { return lock.Refresh(ctx, ttl, nil) },
		}, err
	}}, nil
}

// rueidislock says that it ends the holder's context immediately. It is given a second for that.
func TestRueidislock(t *testing.T) {
	compare(t, "rueidislock", simlock.Lock{
		Open: openRueidislock, Waits: true, AutoRenews: true, NoticesWithin: time.Second,
		Known: map[simlock.Property]string{simlock.LossNoticed: "a renewal waits for its reply until the deadline that it asks for"},
	})
}

func newRueidisLocker(address string, ttl time.Duration) (rueidislock.Locker, error) {
	return rueidislock.NewLocker(rueidislock.LockerOption{
		ClientOption: rueidis.ClientOption{InitAddress: []string{address}},
		KeyMajority:  1, KeyValidity: ttl, NoLoopTracking: true,
	})
}

func openRueidislock(_ *sim.Process, ttl time.Duration) (simlock.Client, error) {
	locker, err := newRueidisLocker("A:6379", ttl)
	if err != nil {
		return simlock.Client{}, err
	}
	return simlock.Client{Close: locker.Close, Do: func(ctx context.Context, work func(context.Context)) error {
		held, release, err := locker.WithContext(ctx, "job")
		if err == nil {
			defer release()
			work(held)
		}
		return err
	}}, nil
}
