package redlock_test

import (
	"errors"
	"net"
	"strings"
	"testing"

	"driftlock/redlock"

	"github.com/redis/go-redis/v9"
)

// TestSameServer: a server counts once, so a lock refuses the same one twice. (Rule 11)
func TestSameServer(t *testing.T) {
	t.Parallel()
	node := redlock.RedisNode
	a, a2, b := newClient(t, "127.0.0.1:1"), newClient(t, "127.0.0.1:1"), newClient(t, "127.0.0.1:2")
	sentinel := func(master string) *redis.Client {
		c := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: master, SentinelAddrs: []string{"127.0.0.1:1"}})
		t.Cleanup(func() { c.Close() })
		return c
	}
	tunnel := func() *redis.Client { // several tunnels have the same address in their options
		return newClient(t, "", func(o *redis.Options) { o.Dialer = (&net.Dialer{}).DialContext })
	}
	m := sentinel("m")
	ring := redis.NewRing(&redis.RingOptions{})
	defer ring.Close()
	for name, c := range map[string]struct {
		nodes []redlock.Node
		want  string // "": allowed
	}{
		"two servers":        {[]redlock.Node{node(a), node(b)}, ""},
		"none":               {nil, "0 nodes: a lock has 1 to 64"},
		"too many":           {make([]redlock.Node, 65), "65 nodes: a lock has 1 to 64"},
		"one client twice":   {[]redlock.Node{node(a), node(b), node(a)}, "nodes 0 and 2 are the same server: 127.0.0.1:1"},
		"one address twice":  {[]redlock.Node{node(b), node(a), node(a2)}, "nodes 1 and 2 are the same server: 127.0.0.1:1"},
		"two masters":        {[]redlock.Node{node(sentinel("a")), node(sentinel("b"))}, ""},
		"one master twice":   {[]redlock.Node{node(a), node(m), node(m)}, "nodes 1 and 2 are the same server"},
		"two tunnels":        {[]redlock.Node{node(tunnel()), node(tunnel())}, ""},
		"two wrappers":       {[]redlock.Node{node(wrapper{a}), node(wrapper{b})}, ""},
		"one wrapper twice":  {[]redlock.Node{node(wrapper{a}), node(wrapper{a})}, "nodes 0 and 1 are the same server"},
		"own nodes, no name": {[]redlock.Node{&fakeNode{}, &fakeNode{}}, ""},
		"own nodes, a name":  {[]redlock.Node{&fakeNode{name: "x"}, &fakeNode{name: "x"}}, "nodes 0 and 1 are the same server: x"},
		"ring":               {[]redlock.Node{node(ring)}, "node 0 is a redis.Ring"},
		"nil":                {[]redlock.Node{node(a), nil}, "node 1 is nil"},
		"nil pointer":        {[]redlock.Node{(*fakeNode)(nil)}, "node 0 is nil"},
	} {
		l, err := redlock.New(c.nodes)
		if c.want == "" {
			wantError(t, err)
		} else if wantError(t, err, redlock.ErrBadArgument); l != nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// TestConstructors: constructors without an error keep it for Err and later calls.
func TestConstructors(t *testing.T) {
	t.Parallel()
	a, b := newClient(t, "127.0.0.1:1"), newClient(t, "127.0.0.1:2")
	odd := redlock.NewLock(b, redlock.WithClockDriftFactor(2))
	wantError(t, odd.Err(), redlock.ErrBadArgument)
	wantError(t, redlock.NewLock((*redis.Client)(nil)).Err(), redlock.ErrBadArgument)
	wantError(t, redlock.NewDistributedLock([]*redlock.Lock{redlock.NewLock(a), odd}).Err(), redlock.ErrBadArgument)
	for _, locks := range [][]*redlock.Lock{nil, {nil}, {redlock.NewLock(nil)}, {new(redlock.Lock)}, {redlock.NewLock(a), redlock.NewLock(a)}} {
		l := redlock.NewDistributedLock(locks)
		wantError(t, l.Err(), redlock.ErrBadArgument)
		_, err := l.Acquire(t.Context(), "k", longTTL)
		wantError(t, err, redlock.ErrBadArgument)
		wantError(t, l.Release(t.Context(), "k", redlock.Token{}), redlock.ErrBadArgument)
		wantError(t, l.Close())
	}
}

func TestBadOptions(t *testing.T) {
	t.Parallel()
	c := newClient(t, "127.0.0.1:1")
	for i, o := range []redlock.Option{
		redlock.WithClockDriftFactor(-0.01), redlock.WithClockDriftFactor(1), redlock.WithClockDriftBuffer(-1), redlock.WithNodeTimeout(0), redlock.WithMinValidity(-1),
		redlock.WithRetry(nil), redlock.WithOutageBudget(-1), redlock.WithMaxHold(0), redlock.WithObserver(nil), redlock.WithClock(nil), redlock.WithRand(nil),
		redlock.WithRenewInterval(0), redlock.WithMaxWaiters(0),
	} {
		if err := redlock.NewLock(c, nil, o).Err(); !errors.Is(err, redlock.ErrBadArgument) {
			t.Errorf("option %d: %v", i, err)
		}
	}
}
