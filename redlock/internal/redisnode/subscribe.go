// Not simulated: the lock in production.

package redisnode

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"driftlock/clock"
	"driftlock/internal/lock/broadcast"

	"github.com/jonboulle/clockwork"
	"github.com/redis/go-redis/v9"
)

const (
	firstResubscribe, longestResubscribe = 100 * time.Millisecond, 10 * time.Second

	// An idle subscription is kept alive by subscribing again, which unlike PING needs no further permission.
	keepAliveEvery = 3 * time.Second
)

// Listen implements Listener. A release publishes a message on the channel that has the name of the key.
func (n *Node) Listen(key string, released func()) (stop func()) {
	return n.Subscribe(key, broadcast.SkipFairnessRequests(released), func() {})
}

// Subscribe is Listen, but also reports fairness requests, and calls subscribed each time that the subscription has begun
// to work.
//
// A subscription that ends is renewed with backoff. The channels of go-redis would dial ten times a second if a proxy
// closes every connection that subscribes.
func (n *Node) Subscribe(key string, onMessage func(string), subscribed func()) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := n.subscriptions.add(ctx)
	go func() {
		defer ended()
		for backoff := firstResubscribe; ; backoff = min(2*backoff, longestResubscribe) {
			began := time.Now()
			if err := n.subscribe(ctx, key, onMessage, subscribed); errors.Is(err, redis.ErrClosed) {
				return
			}
			if time.Since(began) > backoff+time.Second { // it has worked
				backoff = firstResubscribe
			}
			if clock.Sleep(ctx, clockwork.NewRealClock(), backoff) != nil {
				return
			}
		}
	}()
	return cancel
}

// subscribe calls onMessage for each message until ctx ends or the connection fails. It returns nil if the key has
// moved to another shard, where Redis drops the subscription. The waiter's own attempts keep the map of slots fresh.
func (n *Node) subscribe(ctx context.Context, key string, onMessage func(string), subscribed func()) error {
	shard, patience := "", keepAliveEvery
	if n.cluster != nil {
		shard, patience = n.cluster.ShardOf(key), reloadEvery
	}
	// A cluster client with ReadOnly may subscribe on a replica. But a release counts only the subscribers of its own
	// server, and without that count a process that always wins never learns of its rivals.
	sub := n.clientFor(key).SSubscribe(ctx, key)
	defer sub.Close()
	defer context.AfterFunc(ctx, func() { sub.Close() })() // a read ignores its context
	isConfirmed, awaitsKeepAlive := false, false
	for sent := time.Now(); n.cluster == nil || n.cluster.ShardOf(key) == shard; {
		asked := time.Now()
		reply, err := sub.ReceiveTimeout(ctx, patience)
		// An early timeout is that of a dial or a handshake, and not of an idle subscription.
		if network, ok := errors.AsType[net.Error](err); ok && network.Timeout() && time.Since(asked) > patience/2 {
			switch {
			case time.Since(sent) < keepAliveEvery:
				err = nil
			case !awaitsKeepAlive: // otherwise the connection has gone silent
				sent, err = time.Now(), sub.SSubscribe(ctx, key)
				awaitsKeepAlive = isConfirmed
			}
		}
		if err != nil {
			return err
		}
		switch reply := reply.(type) {
		case *redis.Message:
			if !n.isForOtherDatabase(reply.Payload) {
				onMessage(reply.Payload)
			}
		case *redis.Subscription:
			if !awaitsKeepAlive { // it is the first, or go-redis has changed the connection by itself
				subscribed()
			}
			isConfirmed, awaitsKeepAlive = true, false
		}
	}
	onMessage("") // a release may have been missed
	return nil
}

// subscriptions are those of a node whose goroutines still run. Stopping one does not wait for its goroutine, which may
// be reporting a release. But go-redis logs an error if the client is closed first, so the lock's Close does wait.
type subscriptions struct {
	mu      sync.Mutex
	running []*subscription
}

type subscription struct {
	wanted context.Context // ends when the subscription is stopped
	ended  chan struct{}   // closed when it has given up its connection
}

// add notes a subscription that is wanted until ctx ends. Its goroutine must call ended.
func (all *subscriptions) add(ctx context.Context) (ended func()) {
	s := &subscription{wanted: ctx, ended: make(chan struct{})}
	all.mu.Lock()
	defer all.mu.Unlock()
	all.running = append(all.running, s)
	return func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		all.running = slices.DeleteFunc(all.running, func(other *subscription) bool { return other == s })
		close(s.ended)
	}
}

// awaitStopped waits until the stopped subscriptions have ended, or ctx has. The others belong to other locks that
// share the node.
func (all *subscriptions) awaitStopped(ctx context.Context) {
	all.mu.Lock()
	running := slices.Clone(all.running)
	all.mu.Unlock()
	for _, s := range running {
		if s.wanted.Err() == nil {
			continue
		}
		select {
		case <-s.ended:
		case <-ctx.Done():
			return
		}
	}
}

// AwaitStopped waits until the stopped subscriptions have ended, or ctx has.
func (n *Node) AwaitStopped(ctx context.Context) { n.subscriptions.awaitStopped(ctx) }
