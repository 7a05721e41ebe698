// Not simulated: the lock in production.

package redisnode

import "github.com/redis/go-redis/v9"

// CanSpare reports whether the pool for key can spare a connection for a lock that uses so many already. The pool is
// the application's: a lock takes at most half of it, and all locks leave a quarter. That of a wrapper is not known.
// Idle is how many connections need no dial.
func (n *Node) CanSpare(key string, used int) (idle int, can bool) {
	c, ok := n.clientFor(key).(*redis.Client)
	if !ok {
		return 0, false
	}
	if c.Options().MaxActiveConns > 0 { // beyond that limit, the application's commands fail instead of waiting
		return 0, false
	}
	size := c.Options().PoolSize
	if used >= size/2 {
		return 0, false
	}
	stats := c.PoolStats()
	active := int(stats.TotalConns) - int(stats.IdleConns)
	return idleConnections(c), active < size*3/4
}
