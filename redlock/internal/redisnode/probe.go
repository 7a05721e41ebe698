// Not simulated: the lock in production.

package redisnode

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"net"
	"time"

	"driftlock/internal/lock/protocol"
	"driftlock/internal/lock/transport"

	"github.com/redis/go-redis/v9"
)

// Is the server silent, or only the connection? A firewall may have dropped every connection of the pool,
// or the application may occupy them all. Waiting for the client's timeouts, 3 to 5 s each by default, would
// use up the time for renewal.
//
// The pool is the application's, and it closes each connection on which a request times out. So the probe asks on a
// connection outside the pool first, and leaves the pool alone if the server is silent there too.

// maxBlindProbes is how many idle connections a probe risks if it can't ask outside the pool, as behind a wrapper.
const maxBlindProbes = 64

var (
	errNotAsked  = errors.New("the client can't ask outside its pool")
	errDialHangs = errors.New("no new connection in time")
)

// Probe asks the server of key on another connection. If it can't even be dialled, probe returns why: go-redis tells
// that only after five dials or more. Once ctx has ended, it takes no further connection.
func (n *Node) Probe(ctx context.Context, key string, timeout time.Duration) (_ transport.ProbeResult, dialErr error) {
	idleToRisk := maxBlindProbes
	switch err := askOutsidePool(ctx, n.clientFor(key), key, timeout); {
	case err == nil:
		return transport.AnswersOutsidePool, nil
	case err == errNotAsked:
	case err == errDialHangs: // probably a partition, but established connections may still work
		idleToRisk = 0
	case failedToDial(err):
		return transport.AnswersNowhere, redact(err)
	case isTimeout(err):
		return transport.AnswersNowhere, nil
	}
	if n.askInPool(ctx, key, idleToRisk, timeout) {
		return transport.AnswersInPool, nil
	}
	return transport.AnswersNowhere, nil
}

// ClearPool closes the silent connections to a server that answers outside the pool, and reports whether the pool works.
func (n *Node) ClearPool(ctx context.Context, key string, timeout time.Duration) bool {
	return n.askInPool(ctx, key, math.MaxInt, timeout)
}

// askInPool reports whether a connection of the pool answers. It tries up to maxIdle idle connections at once, and
// then one more, which is new if no idle one is left.
func (n *Node) askInPool(ctx context.Context, key string, maxIdle int, timeout time.Duration) bool {
	client := n.clientFor(key)
	idle := min(idleConnections(client), maxIdle)
	if c, ok := client.(*redis.Client); ok {
		client = c.WithTimeout(timeout) // the pool then discards a silent connection soon
	}
	return anyAnswers(ctx, client, key, idle, timeout) || anyAnswers(ctx, client, key, 1, timeout)
}

// clientFor returns the client of the key's shard if that is known, or else the node's client.
func (n *Node) clientFor(key string) redis.UniversalClient {
	if n.cluster != nil {
		if primary := n.cluster.primary(key); primary != nil {
			return primary
		}
	}
	return n.client
}

// askOutsidePool returns nil if a new connection answers the probe's request.
func askOutsidePool(ctx context.Context, client redis.UniversalClient, key string, timeout time.Duration) error {
	c, ok := client.(*redis.Client)
	if !ok {
		return errNotAsked
	}
	ctx, cancel := context.WithTimeout(ctx, 4*timeout) // a dial and a handshake take several round trips
	defer cancel()
	result := make(chan error, 1)
	go func() { // a user's dialer may ignore ctx
		result <- askInHandshake(ctx, c, key, timeout)
	}()
	select {
	case err := <-result:
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" && op.Timeout() || ctx.Err() != nil {
			return errDialHangs
		}
		return err
	case <-ctx.Done():
		return errDialHangs
	}
}

// askInHandshake opens a connection for subscriptions, because only that is always new, dialled just once and through
// the client's hooks. Such a connection takes a script only in OnConnect.
func askInHandshake(ctx context.Context, c *redis.Client, key string, timeout time.Duration) error {
	c = c.WithTimeout(timeout) // the copy has its own options
	usersOnConnect := c.Options().OnConnect
	result := errNotAsked
	c.Options().OnConnect = func(ctx context.Context, conn *redis.Conn) error {
		if usersOnConnect != nil {
			if err := usersOnConnect(ctx, conn); err != nil {
				return err
			}
		}
		probe := probeCommand(key)
		err := sendPipeline(ctx, conn.Pipeline(), probe)
		result = cmp.Or(probe.Err(), err) // a pipeline whose retry was stopped returns context.Canceled
		return nil
	}
	subscription := c.Subscribe(ctx)
	defer subscription.Close()
	if _, err := subscription.ReceiveTimeout(ctx, time.Nanosecond); result == errNotAsked && err != nil {
		return err
	}
	return result
}

// probeCommand is an extend by an owner that does not exist. It changes nothing and needs no further permission, but
// unlike a handshake it waits while writes are paused.
func probeCommand(key string) *command {
	return newCommand(&protocol.Request{Op: protocol.OpExtend, Key: key, Owner: "driftlock probe"}, false)
}

func isTimeout(err error) bool {
	network, ok := errors.AsType[net.Error](err)
	return ok && network.Timeout()
}

// failedToDial reports whether err is neither a timeout nor from a connection that was established.
func failedToDial(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op != "read" && op.Op != "write" && !op.Timeout()
	}
	_, fromServer := errors.AsType[redis.Error](err)
	return err != nil && !fromServer && !errors.Is(err, io.EOF) && !isTimeout(err)
}

// idleConnections returns how many connections wait in the pool that pipelines use; 0 if it can't tell.
func idleConnections(client redis.UniversalClient) int {
	stats := client.PoolStats()
	if stats.PipelineStats != nil {
		return int(stats.PipelineStats.IdleConns)
	}
	return int(stats.IdleConns)
}

// anyAnswers sends n requests at once, and reports whether one is answered in time.
func anyAnswers(ctx context.Context, client redis.UniversalClient, key string, n int, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*timeout) // a new connection has a handshake
	defer cancel()
	answered := make(chan bool, n)
	for range n {
		go func() {
			err := sendPipeline(ctx, client.Pipeline(), probeCommand(key))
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
