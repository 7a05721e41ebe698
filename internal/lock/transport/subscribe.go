// Not simulated: the lock in production.

package transport

import (
	"context"
	"sync/atomic"

	"driftlock/internal/lock/broadcast"
	"driftlock/internal/lock/protocol"
)

// A subscriber is a Listener whose subscription takes time to begin, and may break. Its Listen does not report a
// confirmation as a release: behind a wrapper, that would use up an attempt of the retry policy and skip its backoff.
type subscriber interface {
	// Subscribe is Listen, but also calls subscribed each time that the subscription has begun to work. It passes on the
	// text of each message, and so reports fairness requests too.
	Subscribe(key string, onMessage func(message string), subscribed func()) (stop func())
}

// ListenOf returns the function by which a node or transport reports releases; nil if it has none.
func ListenOf(source any) func(key string, onMessage func(message string), subscribed func()) (stop func()) {
	switch l := source.(type) {
	case subscriber:
		return l.Subscribe
	case broadcast.FairnessListener:
		return func(key string, onMessage func(string), _ func()) func() { return l.ListenWithFairness(key, onMessage) }
	case protocol.Listener:
		return func(key string, onMessage func(string), _ func()) func() {
			return l.Listen(key, func() { onMessage("") })
		}
	}
	return nil
}

// Listen implements Listener.
func (t *Transport) Listen(key string, released func()) (stop func()) {
	return t.Subscribe(key, broadcast.SkipFairnessRequests(released), func() {})
}

// Subscribe implements subscriber.
//
// Of the nodes' first confirmations, it reports only the one that completes a quorum. Every holder has its key on one of
// those nodes, so a single extra attempt is enough.
func (t *Transport) Subscribe(key string, onMessage func(string), subscribed func()) (stop func()) {
	if !t.config.Subscribes {
		return func() {}
	}
	var stops []func()
	var missing atomic.Int64
	missing.Store(int64(min(t.subscribers(), len(t.routes)/2+1)))
	for _, r := range t.routes {
		var wasConfirmed atomic.Bool
		confirmed := func() {
			if wasConfirmed.Swap(true) || missing.Add(-1) == 0 {
				subscribed()
			}
		}
		if listen := ListenOf(r.node); listen != nil {
			stops = append(stops, listen(key, onMessage, confirmed))
		}
	}
	return func() {
		for _, stop := range stops {
			stop()
		}
	}
}

// subscribers returns how many nodes confirm their subscriptions.
func (t *Transport) subscribers() (n int) {
	for _, r := range t.routes {
		if _, is := r.node.(subscriber); is {
			n++
		}
	}
	return n
}

// awaitSubscriptions waits until the stopped subscriptions have ended, or ctx has. They live in real time, so the wait
// also ends if the lock has a fake clock that nobody advances.
func (t *Transport) awaitSubscriptions(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, ClosePatience)
	defer cancel()
	for _, r := range t.routes {
		if n, isRedis := r.node.(interface{ AwaitStopped(context.Context) }); isRedis {
			n.AwaitStopped(ctx)
		}
	}
}
