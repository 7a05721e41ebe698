// Not simulated: the lock in production.

package redlock

import (
	"context"
	"time"

	"driftlock/redlock/internal/slotmap"
)

// Listen implements Listener. A release publishes a message on the channel that has the name of
// the key.
func (n *redisNode) Listen(key string, released func()) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		for n.subscribe(ctx, key, released) {
			released() // one may have been missed
		}
	}()
	return cancel
}

// subscribe calls released for each message until ctx ends or the client is closed. It returns true if
// the key has moved to another shard before that. Redis then drops the subscription, and go-redis
// does not renew it. The waiter's own attempts keep the map of slots fresh.
func (n *redisNode) subscribe(ctx context.Context, key string, released func()) (moved bool) {
	var shard string
	var look <-chan time.Time
	if n.cluster != nil {
		shard, look = n.cluster.ShardOf(key), time.Tick(slotmap.ReloadEvery)
	}
	channel := n.client.SSubscribe(ctx, key)
	defer channel.Close()
	for messages := channel.Channel(); ; {
		select {
		case _, open := <-messages:
			if !open {
				return false
			}
			released()
		case <-look:
			if n.cluster.ShardOf(key) != shard {
				return true
			}
		case <-ctx.Done():
			return false
		}
	}
}
