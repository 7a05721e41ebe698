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
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// maxProbes limits how many idle connections one probe tries.
const maxProbes = 64

// probe reports whether the server of key answers on another connection. If it can't even be dialled,
// probe returns why: go-redis tells that only after five dials or more.
func (n *redisNode) probe(key string, timeout time.Duration) (alive bool, dialErr error) {
	client := n.client
	if n.cluster != nil {
		if primary := n.cluster.Primary(key); primary != nil {
			client = primary
		}
	}
	hasty := client
	if c, ok := client.(*redis.Client); ok {
		copied := c.WithTimeout(timeout) // the pool then discards a silent connection soon
		if err := dial(c, copied, timeout); err != nil {
			return false, redact(err)
		}
		hasty = copied
	}
	// The first round takes all idle connections at once, so that the second gets a new one.
	alive = anyAnswers(hasty, key, idleConnections(client), timeout) || anyAnswers(hasty, key, 1, timeout)
	if alive {
		n.pipelineOnly.Store(true)
	}
	return alive, nil
}

// slowDials has each *redis.Client on which a probe's dial is in flight with the client's own timeouts.
var slowDials sync.Map

// dial returns the error of a dial that fails before the timeout. It opens a connection for subscriptions,
// because only that is dialled just once and through the client's hooks. It sends no command of its own.
// Hasty is c with that timeout.
func dial(c, hasty *redis.Client, timeout time.Duration) error {
	subscriber, done := hasty, func() {}
	if !canSubscribe(hasty) {
		// A handshake with a frozen server then lasts for c's read timeout, which may be endless. So that
		// connections don't pile up, there is one at a time.
		if _, inFlight := slowDials.LoadOrStore(c, true); inFlight {
			return nil
		}
		subscriber, done = c, func() { slowDials.Delete(c) }
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	result := make(chan error, 1)
	go func() { // a dialer may ignore ctx, as that of go-redis does with TLS
		defer done()
		conn := subscriber.Subscribe(ctx)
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

// canSubscribe is false for what WithTimeout returns in go-redis 9.17. That lacks the pool for subscriptions, so its
// Subscribe and PoolStats panic.
func canSubscribe(c *redis.Client) bool {
	pool := reflect.ValueOf(c).Elem().FieldByName("pubSubPool")
	return !pool.IsValid() || !pool.IsZero()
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

// idleConnections returns how many connections wait in the pool that pipelines use.
func idleConnections(client redis.UniversalClient) int {
	stats := reflect.ValueOf(client.PoolStats()).Elem()
	// By name, because the older versions of go-redis have one pool, and lack the field.
	if pipelines := stats.FieldByName("PipelineStats"); pipelines.IsValid() && !pipelines.IsNil() {
		stats = pipelines.Elem()
	}
	return min(int(stats.FieldByName("IdleConns").Uint()), maxProbes)
}

// anyAnswers sends n requests at once, and reports whether one is answered in time. Each is an extend
// by an owner that does not exist: it changes nothing, and needs no further permission.
func anyAnswers(client redis.UniversalClient, key string, n int, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 2*timeout) // a new connection has a handshake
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
