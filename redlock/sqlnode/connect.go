package sqlnode

import (
	"context"
	"database/sql"
	"fmt"
	"time"
)

const (
	// For this long after an answer, pooled connections are used without a ping.
	trustPoolFor = 500 * time.Millisecond
	// If a pooled connection takes three times as long as the last request, but within these
	// limits, the next one is tried beside it.
	minHedge, maxHedge = 50 * time.Millisecond, 500 * time.Millisecond
	// A node opens no connection while so many hang in a driver that ignores its context.
	maxAbandoned = 64
)

type connResult struct {
	conn *sql.Conn
	err  error
}

// connect returns a connection for a batch. A firewall may have dropped all idle connections in
// silence, and waiting for each to time out would use up the time for a renewal. So it races pings,
// which unlike requests are safe to repeat. The race ends with the first new connection, so that a
// slow server is not flooded.
func (n *Node) connect(ctx context.Context) (*sql.Conn, error) {
	if n.abandoned.Load() >= maxAbandoned {
		return nil, fmt.Errorf("%d connections hang in the driver", maxAbandoned)
	}
	last := n.answeredAt.Load()
	ping := last == nil || time.Since(*last) > trustPoolFor
	hedgeAfter := min(max(3*time.Duration(n.latency.Load()), minHedge), maxHedge)
	results := make(chan connResult)
	running, untried := 0, n.db.Stats().Idle
	pooled := true // no attempt has asked for a new connection yet
	defer func() { n.discard(results, running) }()
	for {
		var hedge <-chan time.Time
		if pooled {
			pooled = untried > 0 && n.db.Stats().Idle > 0
			untried--
			running++
			go func(ping bool) { results <- n.takeConn(ping) }(ping && pooled)
			hedge = time.After(hedgeAfter)
		}
		select {
		case r := <-results:
			running--
			if wasLast := running == 0 && !pooled; r.err == nil || wasLast {
				return r.conn, n.blamePool(r.err)
			}
		case <-hedge:
		case <-ctx.Done():
			return nil, n.blamePool(ctx.Err())
		}
		ping = true
	}
}

// takeConn has a timeout of its own: cancelling the loser of a race would close a connection that
// is only slow.
func (n *Node) takeConn(ping bool) connResult {
	ctx, cancel := context.WithTimeout(context.Background(), n.timeout)
	defer cancel()
	conn, err := n.db.Conn(ctx)
	if err == nil && ping {
		if err = conn.PingContext(ctx); err != nil {
			conn.Close()
			conn = nil
		}
	}
	return connResult{conn, err}
}

// discard gives the connections that lost a race back to the pool.
func (n *Node) discard(results <-chan connResult, count int) {
	for range count {
		n.abandon(func() {
			if r := <-results; r.conn != nil {
				r.conn.Close()
			}
		})
	}
}

// abandon runs cleanUp, which waits for the driver, in the background.
func (n *Node) abandon(cleanUp func()) {
	n.abandoned.Add(1)
	go func() {
		defer n.abandoned.Add(-1)
		cleanUp()
	}()
}

// blamePool adds the cause to an error if the pool has no free connection.
func (n *Node) blamePool(err error) error {
	if err == nil {
		return nil
	}
	if pool := n.db.Stats(); pool.MaxOpenConnections > 0 && pool.InUse >= pool.MaxOpenConnections {
		const cause = "all %d connections of the pool are in use (give the lock its own sql.DB): %w"
		return fmt.Errorf(cause, pool.InUse, err)
	}
	return err
}
