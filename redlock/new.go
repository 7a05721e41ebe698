// Not simulated: the lock in production.

package redlock

// The constructors of locks over real servers, and which servers a lock may use.

import (
	"errors"
	"reflect"
	"runtime"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// NewLock returns a lock over one Redis server. If an argument is not allowed, Err and
// every later call return the error. A DistributedLock uses only the server of a Lock, not
// its options.
//
// Close does not close the client.
func NewLock(client redis.UniversalClient, opts ...Option) *Lock {
	l := new(Lock)
	if !isNil(client) {
		l.node = RedisNode(client)
	}
	l.bad = l.connect([]Node{l.node}, opts)
	return l
}

// NewDistributedLock returns a lock over the servers of several locks, which must be
// independent of each other, and not replicas. If an argument is not allowed, Err and every
// later call return the error. The options of those locks are ignored: pass them here.
//
// A server with two names would count twice. WithRunIDCheck detects that.
func NewDistributedLock(locks []*Lock, opts ...Option) *DistributedLock {
	l := new(DistributedLock)
	nodes := make([]Node, len(locks))
	for i, one := range locks {
		if one != nil {
			nodes[i] = one.node
		}
	}
	l.bad = l.connect(nodes, opts)
	return l
}

// New returns a lock over any independent stores.
func New(nodes []Node, opts ...Option) (*DistributedLock, error) {
	l := new(DistributedLock)
	if err := l.connect(nodes, opts); err != nil {
		return nil, err
	}
	return l, nil
}

func (l *front) connect(nodes []Node, opts []Option) error {
	if err := errors.Join(l.apply(opts), checkNodes(nodes)); err != nil {
		return err
	}
	t := newTransport(nodes, l.clock)
	if l.runIDs {
		t.checkRunIDs()
	}
	l.use(t)
	l.overRedis = !slices.ContainsFunc(nodes, func(n Node) bool { _, is := n.(*redisNode); return !is })
	if l.overRedis && len(nodes) > 0 {
		l.db = nodes[0].(*redisNode).database()
	}
	return nil
}

// checkNodes refuses a server that is there twice: its answer would count twice, and a quorum
// of answers could come from less than half of the servers.
func checkNodes(nodes []Node) error {
	err := checkLen(len(nodes))
	for i, n := range nodes {
		if isNil(n) {
			err = errors.Join(err, badArgument("node %d is nil", i))
			continue
		}
		if r, ok := n.(*redisNode); ok {
			if _, ring := r.client.(*redis.Ring); ring {
				err = errors.Join(err, badArgument("node %d is a redis.Ring, which moves keys to another server when it can't reach the first", i))
			}
		}
		for j, m := range nodes[:i] {
			if !isNil(m) && same(n, m) {
				err = errors.Join(err, badArgument("nodes %d and %d are the same server: %s", j, i, n.Name()))
			}
		}
	}
	return err
}

// same reports whether two nodes are known to be one server.
func same(n, m Node) bool {
	if a := addressOf(n); a != "" && a == addressOf(m) {
		return true
	}
	a, b := identity(n), identity(m)
	return reflect.ValueOf(a).Comparable() && reflect.ValueOf(b).Comparable() && a == b
}

// addressOf returns the address of the server, or "" if the client may connect to another one. A
// client of Sentinel does, and one with a dialer of its own: several of them have the same
// address and different servers.
func addressOf(n Node) string {
	if r, ok := n.(*redisNode); ok {
		switch c := r.client.(type) {
		case *redis.Client:
			dialer := runtime.FuncForPC(reflect.ValueOf(c.Options().Dialer).Pointer()).Name()
			if !strings.Contains(dialer, ".NewDialer.") { // the one of go-redis
				return ""
			}
		case *redis.ClusterClient:
			if len(c.Options().Addrs) == 0 { // it asks Sentinel
				return ""
			}
		default: // a wrapper of a client
			return ""
		}
	}
	return n.Name()
}

// identity returns what two nodes over one store have in common: the Redis client, or the
// result of the method Store if the node has one.
func identity(n Node) any {
	switch n := n.(type) {
	case *redisNode:
		return n.client
	case interface{ Store() any }:
		return n.Store()
	}
	return n
}

// isNil reports whether v is nil or holds a nil pointer.
func isNil(v any) bool {
	r := reflect.ValueOf(v)
	return v == nil || r.Kind() == reflect.Pointer && r.IsNil()
}
