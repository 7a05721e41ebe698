// Not simulated: the lock in production.

package redlock

// Is the server silent, or only the connection? A firewall may have dropped every connection of the pool,
// or the application may occupy them all. Waiting for the client's timeouts, 3 to 5 s each by default, would
// use up the time for renewal.

import (
	"context"
	"errors"
	"io"
	"net"
	"reflect"
	"time"

	"github.com/redis/go-redis/v9"
)

// probe reports whether the server of key answers on another connection. If it can't even be dialled,
// probe returns why: go-redis tells that only after five dials or more. Once ctx has ended, it takes no further
// connection.
func (n *redisNode) probe(ctx context.Context, key string, timeout time.Duration) (alive bool, dialErr error) {
	client := n.client
	if n.cluster != nil {
		if primary := n.cluster.Primary(key); primary != nil {
			client = primary
		}
	}
	hasty := client
	if c, ok := client.(*redis.Client); ok {
		copied := withTimeout(c, timeout) // the pool then discards a silent connection soon
		if err := dial(ctx, copied, timeout); err != nil {
			return false, redact(err)
		}
		hasty = copied
	}
	// The first round takes all idle connections at once, so that the second gets a new one.
	alive = anyAnswers(ctx, hasty, key, idleConnections(client), timeout) || anyAnswers(ctx, hasty, key, 1, timeout)
	if alive {
		n.pipelineOnly.Store(true)
	}
	return alive, nil
}

// withTimeout returns a copy of c with other timeouts, which shares its pools and hooks. The copy that go-redis 9.17
// makes lacks the pool for subscriptions, so that its Subscribe panics.
func withTimeout(c *redis.Client, timeout time.Duration) *redis.Client {
	copied := c.WithTimeout(timeout)
	if lacksSubscriptionPool(copied) {
		subscriptionPool(copied).Set(subscriptionPool(c))
	}
	return copied
}

// lacksSubscriptionPool reports whether client is such a copy, which the application has made. Its PoolStats panics too.
func lacksSubscriptionPool(client redis.UniversalClient) bool {
	c, ok := client.(*redis.Client)
	if !ok {
		return false
	}
	pool := subscriptionPool(c)
	return pool.IsValid() && pool.IsZero()
}

// subscriptionPool returns that private field in a form that can be set, or the zero Value.
func subscriptionPool(c *redis.Client) reflect.Value {
	field := reflect.ValueOf(c).Elem().FieldByName("pubSubPool")
	if !field.IsValid() {
		return field
	}
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
}

// dial returns the error of a dial that fails before the timeout. It opens a connection for subscriptions,
// because only that is dialled just once and through the client's hooks. It sends no command of its own.
func dial(ctx context.Context, c *redis.Client, timeout time.Duration) error {
	if lacksSubscriptionPool(c) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	result := make(chan error, 1)
	go func() { // a dialer may ignore ctx, as that of go-redis does with TLS
		conn := c.Subscribe(ctx)
		defer conn.Close()
		_, err := conn.ReceiveTimeout(ctx, time.Nanosecond)
		result <- err
	}()
	select {
	case err := <-result:
		if failedToDial(err) {
			return err
		}
	case <-ctx.Done():
	}
	return nil
}

// failedToDial reports whether err is neither a timeout nor from a connection that was established.
func failedToDial(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op != "read" && op.Op != "write" && !op.Timeout()
	}
	_, fromServer := errors.AsType[redis.Error](err)
	network, _ := errors.AsType[net.Error](err)
	return err != nil && !fromServer && !errors.Is(err, io.EOF) && (network == nil || !network.Timeout())
}

// idleConnections returns how many connections wait in the pool that pipelines use; 0 if it can't tell.
func idleConnections(client redis.UniversalClient) int {
	if lacksSubscriptionPool(client) {
		return 0
	}
	stats := reflect.ValueOf(client.PoolStats()).Elem()
	// By name, because the older versions of go-redis have one pool, and lack the field.
	if pipelines := stats.FieldByName("PipelineStats"); pipelines.IsValid() && !pipelines.IsNil() {
		stats = pipelines.Elem()
	}
	return int(stats.FieldByName("IdleConns").Uint())
}

// anyAnswers sends n requests at once, and reports whether one is answered in time. Each is an extend
// by an owner that does not exist: it changes nothing, and needs no further permission.
func anyAnswers(ctx context.Context, client redis.UniversalClient, key string, n int, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*timeout) // a new connection has a handshake
	defer cancel()
	answered := make(chan bool, n)
	for range n {
		go func() {
			extend := newCommand(&Request{Op: OpExtend, Key: key, Owner: "driftlock probe"}, false)
			err := sendPipeline(ctx, client, extend)
			answered <- err == nil
		}()
	}
	for range n {
		select {
		case ok := <-answered:
			if ok {
				return true
			}
		case <-ctx.Done():
			return false
		}
	}
	return false
}
