package simredis_test

import (
	"context"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"
	"driftlock/redlock"
	"driftlock/sim/node"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

// TestConformanceOfLockServer sends random requests to a node.Store and to Redis, and compares the replies. Run more of
// them with -rapid.checks=10000.
func TestConformanceOfLockServer(t *testing.T) {
	testkit.Slow(t)
	t.Run("miniredis", func(t *testing.T) { conforms(t, miniredis.RunT(t).Addr()) })
	for _, kind := range []testservers.Kind{testservers.Redis, testservers.NewerRedis, testservers.NewerValkey} {
		t.Run(string(kind), func(t *testing.T) {
			testkit.Thorough(t)
			t.Parallel()
			conforms(t, testservers.New(t, kind).Addr)
		})
	}
}

var keys = []string{"k", "l"}

// requests draws requests whose TTLs are so long that the time that a test takes makes no difference.
var requests = rapid.Custom(func(t *rapid.T) *redlock.Request {
	return &redlock.Request{
		Op:    rapid.SampledFrom([]redlock.Op{redlock.OpAcquire, redlock.OpAcquire, redlock.OpExtend, redlock.OpRelease}).Draw(t, "op"),
		Key:   rapid.SampledFrom(keys).Draw(t, "key"),
		Owner: rapid.SampledFrom([]string{"alice", "bob"}).Draw(t, "owner"),
		TTL:   time.Duration(rapid.IntRange(1, 5).Draw(t, "hours")) * time.Hour,
		Fence: rapid.SampledFrom([]uint64{0, 0, 0, 1, 2, 3, 9, 10, 11}).Draw(t, "fence"),
	}
})

func conforms(t *testing.T, addr string) {
	ctx := context.Background()
	client := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: time.Minute})
	defer client.Close()
	server := redlock.RedisNode(client)
	rapid.Check(t, func(t *rapid.T) {
		client.FlushDB(ctx)
		store := node.New(node.Config{Expiry: node.NonStrict})
		now := time.Duration(0)
		for range 30 {
			switch r := requests.Draw(t, "request"); rapid.IntRange(0, 19).Draw(t, "action") {
			case 0:
				store.Flush(int64(now))
				client.FlushDB(ctx)
			case 1:
				store.Evict(int64(now), r.Key)
				client.Del(ctx, r.Key)
			case 2, 3, 4:
				now += r.TTL
				for _, key := range keys { // nobody can move the server's clock
					if ttl := client.PTTL(ctx, key).Val(); ttl > 0 {
						client.PExpire(ctx, key, ttl-r.TTL)
					}
				}
			default:
				got, want := redlock.Reply{}, make([]redlock.Reply, 1)
				store.Do(int64(now), int64(now), r, &got)
				server.Do([]*redlock.Request{r}, want)
				if got.Status == redlock.Ours && r.Fence == 0 {
					got.Status = redlock.Others // SET NX doesn't tell whose the key is
				}
				if got != want[0] {
					t.Fatalf("%v: the store replies %+v, the server %+v", r.Op, got, want[0])
				}
			}
			for _, key := range keys {
				owner, expires, _ := store.Holder(int64(now), key)
				ttl := max(0, time.Duration(expires)*time.Millisecond-now)
				if o, left := client.Get(ctx, key).Val(), max(0, client.PTTL(ctx, key).Val()); o != owner || left.Round(time.Hour) != ttl {
					t.Fatalf("%s: the store has %q for %v, the server %q for %v", key, owner, ttl, o, left)
				}
			}
		}
	})
}
