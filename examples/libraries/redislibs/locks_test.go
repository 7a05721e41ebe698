package redislibs

import (
	"context"
	"crypto/rand"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// The hash has one field, the owner, and counts how often it has entered.
var (
	enter = redis.NewScript(`
		if redis.call('exists', KEYS[1]) == 1 and redis.call('hexists', KEYS[1], ARGV[1]) == 0 then return false end
		redis.call('hincrby', KEYS[1], ARGV[1], 1)
		return redis.call('pexpire', KEYS[1], ARGV[2])`)
	leave = redis.NewScript(`
		if redis.call('hexists', KEYS[1], ARGV[1]) == 0 then return false end
		if redis.call('hincrby', KEYS[1], ARGV[1], -1) == 0 then redis.call('del', KEYS[1]) end
		return 1`)
)

// The bug: go-redis sends a command again whose reply is lost, so that the inner leave counts twice.
func TestReentrantLock(t *testing.T) {
	show(t, oneServer.Without(scenario.Suspend), "two-holders", func(p *sim.Process, bug bool) {
		options := redis.Options{Addr: "A:6379", ReadTimeout: ttl / 10, MaxRetries: -1}
		if bug {
			options.MaxRetries = 3
		}
		client := redis.NewClient(&options)
		defer client.Close()
		locked := func(owner string, work func(context.Context)) {
			valid, cancel := context.WithTimeout(p.Context(), ttl*9/10)
			defer cancel()
			if enter.Run(valid, client, []string{"lock"}, owner, ttl.Milliseconds()).Err() == nil {
				work(valid)
				leave.Run(p.Context(), client, []string{"lock"}, owner)
			}
		}
		for nap(p.Context(), ttl/5) {
			owner := rand.Text()
			locked(owner, func(ctx context.Context) {
				locked(owner, func(context.Context) { alone(ctx, p, ttl/10) })
				alone(ctx, p, ttl/2)
			})
		}
	})
}

// patientLock has a backoff so long that only a wake-up gets the lock to a waiter in time.
func patientLock(p *sim.Process) redlock.Locker {
	var nodes []redlock.Node
	for _, name := range p.Nodes() {
		nodes = append(nodes, redlock.RedisNode(connect(p, name)))
	}
	lock, err := redlock.New(nodes, redlock.WithRetry(redlock.Between(4*ttl, 5*ttl)), redlock.WithNodeTimeout(ttl/4))
	if err != nil {
		p.Fatalf("%v", err)
	}
	p.Cleanup(func() { lock.Close() })
	return lock
}

func TestRedlockWakesItsWaiters(t *testing.T) {
	if !simtest.OnMachines() {
		t.Skip("run it with: go tool replay test")
	}
	var granted []time.Duration
	_, err := judge(t, scenario.Plain(3, 1), func(p *sim.Process) {
		redlock.Do(p.Context(), patientLock(p), "lock", ttl, func(ctx context.Context, _ redlock.Token) error {
			granted = append(granted, p.TrueTime())
			alone(ctx, p, ttl/4)
			return nil
		})
	})
	if err != nil || len(granted) != 3 || granted[2] > ttl {
		t.Errorf("granted at %v; %v", granted, err)
	}
}
