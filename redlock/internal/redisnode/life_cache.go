// Not simulated: the lock in production.

package redisnode

import (
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"driftlock/internal/lock/defaults"
	"driftlock/internal/lock/simhook"
	"driftlock/internal/lock/store"

	"github.com/redis/go-redis/v9"
)

// What a process remembers of its Redis servers beyond one lock, because a program may build a lock for each request.

// A lifeCache is what the nodes over one client have learned from INFO.
type lifeCache struct {
	since  time.Time                  // when the first of them was built; zero in a simulation
	latest atomic.Pointer[store.Life] // nil until the server has told its run ID
	isMute atomic.Bool                // it will not tell it, because of an ACL, or because it is a proxy, a cluster or a fake

	mu       sync.Mutex // guards the rest
	id       string     // in the last answer
	answered time.Time  // when that came, on the wall clock, which goes on while the machine sleeps
	changed  time.Time  // when id last changed
	doubted  time.Time  // when a life was first seen whose uptime can't be true; else zero
}

// limitUptime handles a new run ID that claims to be older than the last answer of the old one. Its uptime is then false,
// or another server has taken the address. Either way keys may be missing, so its age counts from its first answer.
func (c *lifeCache) limitUptime(life *store.Life) {
	if c.since.IsZero() {
		return
	}
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.id != "" && c.id != life.ID {
		switch {
		case life.Uptime <= now.Sub(c.answered):
			c.doubted = time.Time{}
		case c.doubted.IsZero() || now.Sub(c.changed) > defaults.LongestRestartWait: // a proxy may change it all the time
			c.doubted = now
		}
		c.changed = now
	}
	c.id, c.answered = life.ID, now.Round(0)
	if !c.doubted.IsZero() {
		life.Uptime = min(life.Uptime, now.Sub(c.doubted))
	}
}

// lifeCaches has a *lifeCache for each client. The key is a weak pointer to the client's options, which a wrapper that
// embeds the client shows too.
var lifeCaches sync.Map

// lifeCacheOf returns the cache that the nodes over a client share, or a new one if a wrapper hides the client.
func lifeCacheOf(client redis.UniversalClient) *lifeCache {
	if IsNil(client) || simhook.InSimulation() {
		return new(lifeCache)
	}
	switch c := client.(type) {
	case interface{ Options() *redis.Options }:
		return lifeCacheFor(c.Options())
	case interface{ Options() *redis.ClusterOptions }:
		return lifeCacheFor(c.Options())
	}
	return &lifeCache{since: time.Now()}
}

func lifeCacheFor[Options any](options *Options) *lifeCache {
	key := any(weak.Make(options))
	cache, isKnown := lifeCaches.Load(key)
	if !isKnown {
		cache, isKnown = lifeCaches.LoadOrStore(key, &lifeCache{since: time.Now()})
	}
	if !isKnown {
		runtime.AddCleanup(options, lifeCaches.Delete, key)
	}
	return cache.(*lifeCache)
}

// A warning is a message about the server with that name.
type warning struct{ message, node string }

// warnings has each warning that this process has logged.
var warnings sync.Map

// WarnOnce logs a message once for each server.
func WarnOnce(message, node string, why error) {
	if simhook.InSimulation() {
		return
	}
	if _, wasLogged := warnings.LoadOrStore(warning{message, node}, true); !wasLogged {
		slog.Warn(message, "node", node, "err", why)
	}
}
