// Not simulated: the lock in production.

package redlock

import "github.com/redis/go-redis/v9"

// canSpare reports whether the pool for key can spare a connection for a lock that uses so many already. The pool is
// the application's: a lock takes at most half of it, and all locks leave a quarter. That of a wrapper is not known.
func (n *redisNode) canSpare(key string, used int, mayDial bool) bool {
	c, ok := n.clientFor(key).(*redis.Client)
	if !ok || lacksSubscriptionPool(c) {
		return false
	}
	size := c.Options().PoolSize
	if most := c.Options().MaxActiveConns; most > 0 {
		size = min(size, most)
	}
	if used >= size/2 {
		return false
	}
	stats := c.PoolStats()
	active := int(stats.TotalConns) - int(stats.IdleConns)
	return active < size*3/4 && (mayDial || stats.IdleConns > 0)
}
