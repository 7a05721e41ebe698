// Not simulated: the lock in production.

package redlock

// The constructors of locks over real servers.

import (
	"errors"
	"reflect"
	"slices"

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
		t.enableRunIDChecks()
	}
	l.use(t)
	l.overRedis = !slices.ContainsFunc(nodes, func(n Node) bool { _, is := n.(*redisNode); return !is })
	if l.overRedis && len(nodes) > 0 {
		l.db = nodes[0].(*redisNode).database()
	}
	return nil
}

// isNil reports whether v is nil or holds a nil pointer.
func isNil(v any) bool {
	r := reflect.ValueOf(v)
	return v == nil || r.Kind() == reflect.Pointer && r.IsNil()
}
