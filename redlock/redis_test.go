package redlock_test

import (
	"context"
	"errors"
	"math"
	"net"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"
	"driftlock/redlock"
	"driftlock/redlock/locktest"

	"github.com/redis/go-redis/v9"
)

// TestRedisNode runs the tests for nodes on each kind of server and client.
func TestRedisNode(t *testing.T) {
	t.Parallel()
	for _, kind := range []testservers.Kind{testservers.Redis, testservers.NewerRedis, testservers.NewerValkey} {
		for name, open := range map[string]func(t *testing.T) redis.UniversalClient{
			"client": func(t *testing.T) redis.UniversalClient { return newClient(t, testservers.New(t, kind).Addr) },
			"RESP2": func(t *testing.T) redis.UniversalClient {
				return newClient(t, testservers.New(t, kind).Addr, func(o *redis.Options) { o.Protocol, o.MaxRetries, o.ContextTimeoutEnabled = 2, -1, true })
			},
			"cluster": func(t *testing.T) redis.UniversalClient {
				s := testservers.New(t, kind, "--cluster-enabled", "yes")
				if err := newClient(t, s.Addr).Do(t.Context(), "cluster", "addslotsrange", 0, 16383).Err(); err != nil {
					t.Fatal(err)
				}
				c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{s.Addr}})
				t.Cleanup(func() { c.Close() })
				eventually(t, "the cluster works", func() bool { return c.Set(t.Context(), "x", "", time.Millisecond).Err() == nil })
				return c
			},
		} {
			t.Run(string(kind)+"/"+name, func(t *testing.T) {
				t.Parallel()
				client := open(t)
				locktest.Node(t, func(testing.TB) redlock.Node { return redlock.RedisNode(client) })
			})
		}
	}
}

func TestRedisLock(t *testing.T) {
	t.Parallel()
	locktest.Lock(t, func(t testing.TB, n int) (nodes []redlock.Node) {
		for _, c := range newClients(t, addresses(startServers(t, n))) {
			nodes = append(nodes, redlock.RedisNode(c))
		}
		return nodes
	})
}

// TestFenceKey: the highest fence number stays for ever, and is exact up to the largest uint64.
func TestFenceKey(t *testing.T) {
	t.Parallel()
	c := newClient(t, startServers(t, 1)[0].Addr)
	n := redlock.RedisNode(c)
	for _, fence := range []uint64{1<<53 + 1, math.MaxUint64} {
		ask(n, redlock.OpAcquire, fence)
		ask(n, redlock.OpRelease, 0)
		if r := ask(n, redlock.OpAcquire, fence-1); r.Status != redlock.Gone || r.Fence != fence {
			t.Errorf("number %d after %d: %+v", fence-1, fence, r)
		}
	}
	if ttl := c.PTTL(t.Context(), redlock.FenceKey("k")).Val(); ttl != -1 {
		t.Errorf("the number expires after %v", ttl)
	}
}

// ask sends a node one request about k.
func ask(n redlock.Node, op redlock.Op, fence uint64) redlock.Reply {
	replies := make([]redlock.Reply, 1)
	n.Do([]*redlock.Request{{Op: op, Key: "k", Owner: "a", TTL: time.Minute, Fence: fence}}, replies)
	return replies[0]
}

// TestClientCache: a lost lock is noticed if the client caches answers.
func TestClientCache(t *testing.T) {
	t.Parallel()
	c := newClient(t, startServers(t, 1)[0].Addr, func(o *redis.Options) {
		o.ClientSideCacheConfig = &redis.ClientSideCacheConfig{}
	})
	wantError(t, redlock.Do(t.Context(), redlock.NewLock(c, patient), "k", longTTL, func(ctx context.Context, _ redlock.Token) error {
		return c.Del(ctx, "k").Err()
	}), redlock.ErrLockNotHeld)
}

// TestWithoutScripts: a user who may not call EVALSHA can release locks all the same.
func TestWithoutScripts(t *testing.T) {
	t.Parallel()
	s := startServers(t, 1)[0]
	admin := newClient(t, s.Addr)
	if err := admin.Do(t.Context(), "acl", "setuser", "u", "on", ">p", "~*", "+@all", "-evalsha").Err(); err != nil {
		t.Fatal(err)
	}
	l := redlock.NewLock(newClient(t, s.Addr, func(o *redis.Options) { o.Username, o.Password = "u", "p" }), patient)
	token, err := l.Acquire(t.Context(), "k", longTTL)
	wantError(t, err)
	wantError(t, l.Release(t.Context(), "k", token))
}

// TestBatchKeepsItsOrderWithoutCachedScripts: a script that must be sent again is not overtaken by a request for its key.
func TestBatchKeepsItsOrderWithoutCachedScripts(t *testing.T) {
	t.Parallel()
	ctx, client := t.Context(), newClient(t, startServers(t, 1)[0].Addr)
	node := redlock.RedisNode(client)
	do := func(reqs ...*redlock.Request) []redlock.Reply {
		replies := make([]redlock.Reply, len(reqs))
		node.Do(reqs, replies)
		return replies
	}
	request := func(op redlock.Op, owner string, fence uint64) *redlock.Request {
		return &redlock.Request{Op: op, Key: "k", Owner: owner, TTL: longTTL, Fence: fence}
	}
	release := request(redlock.OpRelease, "first", 0)
	for name, c := range map[string]struct {
		cached *redlock.Request // its script is the only one that the server knows
		batch  []*redlock.Request
	}{
		"SET":            {request(redlock.OpExtend, "other", 0), []*redlock.Request{release, request(redlock.OpAcquire, "second", 0)}},
		"fenced acquire": {request(redlock.OpAcquire, "other", 1), []*redlock.Request{release, request(redlock.OpAcquire, "second", 2)}},
		"release": {request(redlock.OpRelease, "other", 0), []*redlock.Request{
			release, request(redlock.OpAcquire, "second", 3), request(redlock.OpRelease, "second", 0),
		}},
	} {
		wantError(t, client.FlushAll(ctx).Err())
		wantError(t, client.ScriptFlush(ctx).Err())
		do(request(redlock.OpAcquire, "first", 0), c.cached)
		for i, reply := range do(c.batch...) {
			if reply.Status != redlock.Done {
				t.Errorf("%s: request %d gets %+v", name, i, reply)
			}
		}
	}
}

// TestOptionalCommands: a server may lack the commands that the manual calls optional.
func TestOptionalCommands(t *testing.T) {
	t.Parallel()
	var args []string
	for _, command := range []string{"evalsha", "script", "spublish", "ssubscribe"} {
		args = append(args, "--rename-command", command, "")
	}
	c := newClient(t, startServers(t, 1, args...)[0].Addr)
	l := redlock.NewLock(c, patient, redlock.WithFencing())
	defer l.Close()
	wantError(t, lockOnce(t.Context(), l, "k"))
	if n, err := c.Exists(t.Context(), "k").Result(); n != 0 || err != nil {
		t.Errorf("%d keys are left: %v", n, err)
	}
}

// TestOutages: whatever an operator gets wrong, the error is an outage and has the server's own
// words. Nobody waits for a lock that nobody holds.
func TestOutages(t *testing.T) {
	testkit.Thorough(t)
	testkit.Slow(t)
	t.Parallel()
	// a server with these arguments and this setting, and a client with these options
	server := func(args []string, setting [2]string, options ...func(*redis.Options)) func(t *testing.T) *redis.Client {
		return func(t *testing.T) *redis.Client {
			s := startServers(t, 1, args...)[0]
			if setting[0] != "" {
				admin := newClient(t, s.Addr, func(o *redis.Options) { o.PoolSize = 1 })
				if err := admin.ConfigSet(t.Context(), setting[0], setting[1]).Err(); err != nil {
					t.Fatal(err)
				}
			}
			return newClient(t, s.Addr, options...)
		}
	}
	password, none := []string{"--requirepass", "p"}, [2]string{}
	for name, c := range map[string]struct {
		open func(t *testing.T) *redis.Client
		text string
		sent error // ErrUnsent or ErrNoAnswer; nil if the server has answered
	}{
		"no password":      {server(password, none), "NOAUTH", nil},
		"wrong password":   {server(password, none, func(o *redis.Options) { o.Password = "q" }), "WRONGPASS", nil},
		"no such database": {server(nil, none, func(o *redis.Options) { o.DB = 99 }), "DB index is out of range", nil},
		"out of memory":    {server(nil, [2]string{"maxmemory", "1"}), "OOM", nil},
		"replica":          {server([]string{"--replicaof", "127.0.0.1", "1"}, none), "READONLY", nil},
		"too many clients": {server(nil, [2]string{"maxclients", "1"}), "too many clients", redlock.ErrNoAnswer},
		"nothing listens": {func(t *testing.T) *redis.Client {
			s := startServers(t, 1)[0]
			s.Kill()
			return newClient(t, s.Addr)
		}, "connection refused", redlock.ErrUnsent},
		"hung server": {func(t *testing.T) *redis.Client {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { l.Close() })
			return newClient(t, l.Addr().String(), func(o *redis.Options) { o.ReadTimeout = 100 * ms })
		}, "timeout", redlock.ErrNoAnswer},
		"closed client": {func(t *testing.T) *redis.Client {
			c := newClient(t, "127.0.0.1:1")
			c.Close()
			return c
		}, "client is closed", redlock.ErrUnsent},
		"no free connection": {func(t *testing.T) *redis.Client {
			c := server(nil, none, func(o *redis.Options) {
				o.PoolSize, o.PoolTimeout = 1, 50*ms
				o.PipelinePoolSize = -1
			})(t)
			conn := c.Conn()
			t.Cleanup(func() { conn.Close() })
			if err := conn.Ping(t.Context()).Err(); err != nil {
				t.Fatal(err)
			}
			return c
		}, "connection pool timeout", redlock.ErrUnsent},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			client := c.open(t)
			l := redlock.NewLock(client, redlock.WithNodeTimeout(30*time.Second), redlock.WithOutageBudget(ms))
			_, err := l.Acquire(t.Context(), "k", longTTL)
			if wantError(t, err, redlock.ErrNoQuorum); !strings.Contains(err.Error(), c.text) {
				t.Errorf("error %v, want %q in it", err, c.text)
			}
			batch := []*redlock.Request{{Op: redlock.OpAcquire, Key: "k", TTL: time.Minute}, {Op: redlock.OpAcquire, Key: "l", TTL: time.Minute}}
			replies := make([]redlock.Reply, len(batch))
			redlock.RedisNode(client).Do(batch, replies)
			for _, r := range replies {
				if r.Err == nil || !strings.Contains(r.Err.Error(), c.text) || errors.Is(r.Err, redlock.ErrUnsent) != (c.sent == redlock.ErrUnsent) ||
					errors.Is(r.Err, redlock.ErrNoAnswer) != (c.sent == redlock.ErrNoAnswer) {
					t.Errorf("a request of a batch failed with %v, want %q and %v", r.Err, c.text, c.sent)
				}
			}
		})
	}
}

// TestKeyOfWrongType: the name of a lock is that of a hash. An acquire says so and does not wait, unless
// the other servers are a quorum.
func TestKeyOfWrongType(t *testing.T) {
	t.Parallel()
	for _, kind := range []testservers.Kind{testservers.Redis, testservers.OlderRedis} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), longTTL/2)
			defer cancel()
			addrs := append([]string{testservers.New(t, kind).Addr}, addresses(startServers(t, 2))...)
			admin := newClient(t, addrs[0])
			wantError(t, admin.HSet(ctx, "order", "state", "new").Err())
			for _, fencing := range []redlock.Option{nil, redlock.WithFencing()} {
				_, err := newRedisLock(t, addrs[:1], patient, fencing).Acquire(ctx, "order", longTTL)
				if wantError(t, err, redlock.ErrBadArgument); !strings.Contains(err.Error(), "wrong type") {
					t.Errorf("the error does not name the reason: %v", err)
				}
				wantError(t, lockOnce(ctx, newRedisLock(t, addrs, patient, fencing), "order"))
			}
			if state := admin.HGet(ctx, "order", "state").Val(); state != "new" {
				t.Errorf("the hash has %q", state)
			}

			// A release that is answered is not sent again, and a holder has lost its lock.
			wantError(t, admin.HSet(ctx, "k", "state", "new").Err())
			for _, op := range []redlock.Op{redlock.OpRelease, redlock.OpExtend} {
				if r := ask(redlock.RedisNode(admin), op, 0); r.Status != redlock.WrongType || r.Err != nil {
					t.Errorf("%v: %+v", op, r)
				}
			}

			wantError(t, admin.HSet(ctx, redlock.FenceKey("free"), "state", "new").Err())
			_, err := newRedisLock(t, addrs[:1], patient, redlock.WithFencing()).TryAcquire(ctx, "free", longTTL)
			if wantError(t, err, redlock.ErrNoQuorum); !strings.Contains(err.Error(), redlock.FenceKey("free")) {
				t.Errorf("the error does not name the key of the fencing token: %v", err)
			}
		})
	}
}

func TestAcquireOnClosedClientsFailsAtOnce(t *testing.T) {
	t.Parallel()
	for closed, want := range map[int]int{1: 3, 2: 1} {
		var locks []*redlock.Lock
		for i, s := range startServers(t, 3) {
			client := newClient(t, s.Addr)
			if i < closed {
				client.Close()
			} else if i == 1 { // an outage that may end
				s.Kill()
			}
			locks = append(locks, lockOn(t, client))
		}
		attempts := 0
		thrice := func(n int, _ error) (_, _ time.Duration, again bool) {
			attempts = n
			return 0, 0, n < 3
		}
		l := redlock.NewDistributedLock(locks, patient, redlock.WithRetry(thrice), redlock.WithOutageBudget(time.Hour))
		_, err := l.Acquire(t.Context(), "k", longTTL)
		l.Close()
		if !errors.Is(err, redlock.ErrNoQuorum) || !errors.Is(err, redis.ErrClosed) || attempts != want {
			t.Errorf("with %d of 3 clients closed: %v after %d attempts, want %d", closed, err, attempts, want)
		}
	}
}
