package redlock_test

import (
	"slices"
	"testing"
	"time"

	"driftlock/internal/testkit/testservers"
	"driftlock/redlock"

	"github.com/redis/go-redis/v9"
)

// longTTL is longer than a test takes, so no key expires that should have been deleted.
const longTTL = time.Minute

// startServers starts n Redis servers with these arguments.
func startServers(t testing.TB, n int, args ...string) (all []*testservers.Server) {
	t.Helper()
	for range n {
		all = append(all, testservers.New(t, testservers.Redis, args...))
	}
	return all
}

func newClient(t testing.TB, addr string, options ...func(*redis.Options)) *redis.Client {
	o := &redis.Options{Addr: addr}
	o.DialerRetryTimeout = time.Millisecond
	for _, f := range options {
		f(o)
	}
	hasOwnDialer := o.Dialer != nil
	c := redis.NewClient(o)
	if hasOwnDialer { // or else its locks would wait for the new server
		c.AddHook(editInfo("uptime_in_seconds", "uptime_in_seconds:86400"))
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// newClients returns a client for each address.
func newClients(t testing.TB, addrs []string) (clients []*redis.Client) {
	for _, addr := range addrs {
		clients = append(clients, newClient(t, addr))
	}
	return clients
}

// newRedisLock returns a lock over the servers at these addresses, with clients of its own.
func newRedisLock(t testing.TB, addrs []string, opts ...redlock.Option) *redlock.DistributedLock {
	t.Helper()
	var nodes []redlock.Node
	for _, c := range newClients(t, addrs) {
		nodes = append(nodes, redlock.RedisNode(c))
	}
	l, err := redlock.New(nodes, opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func addresses(all []*testservers.Server) (addrs []string) {
	for _, s := range all {
		addrs = append(addrs, s.Addr)
	}
	return addrs
}

// eventually waits until ok returns true.
func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("after 30s still not true: %s", what)
		}
	}
}

// wantNoKeys waits until the servers have no key.
func wantNoKeys(t testing.TB, clients []*redis.Client) {
	t.Helper()
	eventually(t, "no server has a key", func() bool {
		return !slices.ContainsFunc(clients, func(c *redis.Client) bool {
			n, err := c.DBSize(t.Context()).Result()
			return n > 0 || err != nil
		})
	})
}
