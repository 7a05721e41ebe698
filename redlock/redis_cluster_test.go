//go:build unix

package redlock_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"
	"driftlock/redlock"

	"github.com/redis/go-redis/v9"
)

// startCluster starts three primaries, which have the hash tags {b}, {c} and {a}, and a replica of the first.
func startCluster(t testing.TB) (all []*testservers.Server, admins []*redis.Client) {
	ctx := t.Context()
	all = startServers(t, 4, "--cluster-enabled", "yes", "--cluster-require-full-coverage", "no",
		"--cluster-node-timeout", "60000", "--repl-diskless-sync-delay", "0")
	admins = newClients(t, addresses(all))
	for i, admin := range admins {
		addUser(t, all[i], baseACL+fencingACL+clusterACL)
		wantError(t, admin.Do(ctx, "cluster", "set-config-epoch", i+1).Err())
		if i < 3 {
			wantError(t, admin.ClusterAddSlotsRange(ctx, i*16384/3, (i+1)*16384/3-1).Err())
		}
		for _, other := range all[:i] {
			host, port, _ := net.SplitHostPort(other.Addr)
			wantError(t, admin.ClusterMeet(ctx, host, port).Err())
		}
	}
	for _, admin := range admins {
		eventually(t, "the cluster is whole", func() bool {
			info := admin.ClusterInfo(ctx).Val()
			return strings.Contains(info, "cluster_state:ok") && strings.Contains(info, "slots_ok:16384")
		})
	}
	wantError(t, admins[3].ClusterReplicate(ctx, clusterID(t, admins[0])).Err())
	return all, admins
}

// TestClusterShardFails: its failure affects only its own keys, and those only until its replica takes over.
// The client's reloads are so slow that only the lock itself can achieve that. The other shards go on even if a request to
// the failed one never times out.
func TestClusterShardFails(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	for name, signal := range map[string]os.Signal{"frozen": syscall.SIGSTOP, "dead": syscall.SIGKILL} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			all, admins := startCluster(t)
			newLock := func(readTimeout time.Duration) *redlock.Lock {
				options := &redis.ClusterOptions{
					Addrs: addresses(all[:3]), Username: "app", Password: "secret", ReadTimeout: readTimeout,
				}
				options.ClusterStateReloadInterval = time.Hour
				c := redis.NewClusterClient(options)
				l := redlock.NewLock(c, redlock.WithFencing())
				t.Cleanup(func() {
					c.Close()
					l.Close()
					time.Sleep(time.Second) // go-redis looks once a second whether it may stop dialling
				})
				return l
			}
			works := func(l redlock.Locker, key string) {
				t.Helper()
				eventually(t, key+" can be locked", func() bool { return lockOnce(ctx, l, key) == nil })
			}
			l, waitsForEver := newLock(advisedReadTimeout), newLock(time.Hour)
			works(l, "app:untagged")
			works(waitsForEver, "app:{b}early")
			token, err := l.Acquire(ctx, "app:{b}held", longTTL)
			wantError(t, err)
			eventually(t, "the replica has the key", func() bool {
				return len(admins[3].Keys(ctx, "*held").Val()) == 1
			})

			wantError(t, all[0].Signal(signal))
			eventually(t, "the shard fails", func() bool {
				return l.TryExtend(ctx, "app:{b}held", token, longTTL) != nil
			})
			if _, err := waitsForEver.TryAcquire(ctx, "app:{b}late", longTTL); err == nil {
				t.Fatal("the failed shard has granted a lock")
			}
			for _, l := range []redlock.Locker{l, waitsForEver, newLock(advisedReadTimeout)} { // the last has no map of the slots yet
				works(l, "app:{a}")
				works(l, "app:{c}")
			}

			wantError(t, admins[3].Do(ctx, "cluster", "failover", "takeover").Err())
			promoted := time.Now()
			works(l, "app:{b}new")
			wantError(t, l.Extend(ctx, "app:{b}held", token, longTTL))
			t.Logf("new and held locks work %v after the promotion", time.Since(promoted))
		})
	}
}

// TestWaiterFollowsSlot: after its key has moved, a waiter listens at the new shard.
func TestWaiterFollowsSlot(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	const key = "{c}k"
	ctx := t.Context()
	all, admins := startCluster(t)
	from, to := admins[1], admins[2]
	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: addresses(all[:3])})
	defer c.Close()
	l := redlock.NewLock(c, patient, redlock.WithOutageBudget(longTTL))
	defer l.Close()
	wantError(t, from.Set(ctx, key, "another", longTTL).Err())
	result := make(chan error, 1)
	go func() { result <- lockOnce(ctx, l, key) }()
	listensAt := func(shard *redis.Client) func() bool {
		return func() bool { return shard.PubSubShardNumSub(ctx, key).Val()[key] > 0 }
	}
	eventually(t, "the waiter listens", listensAt(from))

	slot, toID := from.ClusterKeySlot(ctx, key).Val(), clusterID(t, to)
	host, port, _ := net.SplitHostPort(all[2].Addr)
	wantError(t, to.Do(ctx, "cluster", "setslot", slot, "importing", clusterID(t, from)).Err())
	wantError(t, from.Do(ctx, "cluster", "setslot", slot, "migrating", toID).Err())
	wantError(t, from.Migrate(ctx, host, port, key, 0, longTTL).Err())
	for _, admin := range []*redis.Client{to, from, admins[0]} {
		wantError(t, admin.Do(ctx, "cluster", "setslot", slot, "node", toID).Err())
	}
	eventually(t, "the waiter listens at the new shard", listensAt(to))
	wantError(t, to.Del(ctx, key).Err())
	wantError(t, <-result)
}

// TestRedirectionsAreFollowed: a shard that answers ASK or MOVED has executed nothing, so the request goes on to the
// other. An unknown script in the same batch does not keep it from that.
func TestRedirectionsAreFollowed(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	const key = "{c}k"
	ctx := t.Context()
	all, admins := startCluster(t)
	from, to := admins[1], admins[2]
	c := redis.NewClusterClient(&redis.ClusterOptions{ClusterSlots: allSlotsAt(all[1].Addr)})
	defer c.Close()
	acquire := func(key string, before ...*redlock.Request) {
		t.Helper()
		wantError(t, from.ScriptFlush(ctx).Err())
		reqs := append(before, &redlock.Request{Op: redlock.OpAcquire, Key: key, Owner: "me", TTL: longTTL})
		replies := make([]redlock.Reply, len(reqs))
		redlock.RedisNode(c).Do(reqs, replies)
		if r := replies[len(before)]; r.Status != redlock.Done {
			t.Errorf("%s: %+v", key, r)
		}
	}

	slot, toID := from.ClusterKeySlot(ctx, key).Val(), clusterID(t, to)
	stays := &redlock.Request{Op: redlock.OpRelease, Key: "{g}k", Owner: "me"}
	wantError(t, from.Exists(ctx, stays.Key).Err()) // it is of that shard
	wantError(t, to.Do(ctx, "cluster", "setslot", slot, "importing", clusterID(t, from)).Err())
	wantError(t, from.Do(ctx, "cluster", "setslot", slot, "migrating", toID).Err())
	acquire(key + "-ask")
	acquire(key+"-ask-in-batch", stays)
	acquire("{a}moved")
	acquire("{a}moved-in-batch", stays)
}

// TestWaiterListensAtThePrimary: a release counts only the subscribers of its own server, and turns need that count.
func TestWaiterListensAtThePrimary(t *testing.T) {
	t.Parallel()
	servers := startServers(t, 2)
	primary := newClient(t, servers[0].Addr)
	skipWithoutShardChannels(t, primary)
	c := redis.NewClusterClient(&redis.ClusterOptions{
		ReadOnly: true,
		ClusterSlots: func(context.Context) ([]redis.ClusterSlot, error) {
			primaryAndReplica := []redis.ClusterNode{{Addr: servers[0].Addr}, {Addr: servers[1].Addr}}
			return []redis.ClusterSlot{{End: 16383, Nodes: primaryAndReplica}}, nil
		},
	})
	defer c.Close()
	l := redlock.NewLock(c, patient)
	defer l.Close()
	wantError(t, primary.Set(t.Context(), "k", "another", 0).Err())
	result := make(chan error, 1)
	go func() { result <- lockOnce(t.Context(), l, "k") }()
	eventually(t, "the waiter listens at the primary", func() bool {
		return primary.PubSubShardNumSub(t.Context(), "k").Val()["k"] > 0
	})
	wantError(t, primary.Del(t.Context(), "k").Err())
	wantError(t, <-result)
}

// BenchmarkCluster shows what it costs to see the restarts of shards, for one caller and for 64.
func BenchmarkCluster(b *testing.B) {
	all, _ := startCluster(b)
	for _, callers := range []int{1, 64} {
		b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) {
			var locks [2]*redlock.Lock
			for i, option := range []redlock.Option{nil, redlock.WithRestartWait(0)} {
				c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: addresses(all[:3])})
				defer c.Close()
				locks[i] = redlock.NewLock(c, patient, option)
				defer locks[i].Close()
			}
			var ratios []float64
			for b.Loop() { // the two alternate, because the machine's speed varies
				ratios = append(ratios, timeJobs(b, locks[0], callers).Seconds()/timeJobs(b, locks[1], callers).Seconds())
			}
			slices.Sort(ratios)
			b.ReportMetric(ratios[len(ratios)/2], "time/time-without-INFO")
		})
	}
}

// timeJobs returns how long the callers take to acquire and release 50 keys each.
func timeJobs(b *testing.B, l redlock.Locker, callers int) time.Duration {
	began := time.Now()
	var all sync.WaitGroup
	for caller := range callers {
		all.Go(func() {
			for i := range 50 {
				key := fmt.Sprint(caller, "-", i)
				token, err := l.TryAcquire(b.Context(), key, longTTL)
				wantError(b, err)
				l.Release(b.Context(), key, token)
			}
		})
	}
	all.Wait()
	return time.Since(began)
}

func clusterID(t testing.TB, c *redis.Client) string {
	t.Helper()
	id, err := c.Do(t.Context(), "cluster", "myid").Text()
	wantError(t, err)
	return id
}
