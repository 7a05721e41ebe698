package redislibs

import (
	"context"
	"net"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

// A taker connects to Redis, and tries once to set the key of a lock.
type taker func(ctx context.Context, owner string) (taken bool)

func withRueidis(master, address string) taker {
	return func(ctx context.Context, owner string) bool {
		// rueidis pings a sentinel only if this KeepAlive is set. Without it, NewClient waits forever on a silent connection.
		sentinel := rueidis.SentinelOption{MasterSet: master, Dialer: net.Dialer{KeepAlive: time.Second}}
		client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{address}, Sentinel: sentinel})
		if err != nil {
			return false
		}
		defer client.Close()
		return client.Do(ctx, client.B().Set().Key("lock").Value(owner).Nx().Px(ttl).Build()).Error() == nil
	}
}

func withGoRedis(master, address string, isCluster bool) taker {
	return func(ctx context.Context, owner string) bool {
		client := redis.NewUniversalClient(&redis.UniversalOptions{
			Addrs: []string{address}, MasterName: master, IsClusterMode: isCluster,
		})
		defer client.Close()
		return client.SetNX(ctx, "lock", owner, ttl).Val()
	}
}

// Each client finds its server with its production settings. The negative control shows that the lock is really taken there.
func TestTopologies(t *testing.T) {
	if !simtest.OnMachines() {
		t.Skip("run it with: go tool replay test")
	}
	sentinel := []sim.Option{simtest.Addresses("A", "sentinel:26379")}
	cluster := []sim.Option{simtest.RedisCluster()}
	for _, row := range []struct {
		name    string
		take    taker
		options []sim.Option
	}{
		{"rueidis standalone", withRueidis("", "A:6379"), nil},
		{"rueidis sentinel", withRueidis("main", "sentinel:26379"), sentinel},
		{"rueidis cluster", withRueidis("", "A:6379"), cluster},
		{"go-redis sentinel", withGoRedis("main", "sentinel:26379", false), sentinel},
		{"go-redis cluster", withGoRedis("", "A:6379", true), cluster},
		{"go-redis cluster through sentinel", withGoRedis("main", "sentinel:26379", true), sentinel},
	} {
		t.Run(row.name, func(t *testing.T) {
			simtest.Check(t, sim.Service(), func(p *sim.Process) {
				stop := time.Now().Add(ttl / 2)
				if row.take(p.Context(), p.Name()) && time.Until(stop) > 0 {
					alone(p.Context(), p, time.Until(stop))
				}
			}, row.options...)
		})
	}
}
