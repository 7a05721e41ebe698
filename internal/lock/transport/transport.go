// Not simulated: the lock in production.

package transport

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync/atomic"
	"time"

	"driftlock/clock"
	"driftlock/internal/lock/batchsize"
	"driftlock/internal/lock/broadcast"
	"driftlock/internal/lock/protocol"

	"github.com/jonboulle/clockwork"
)

// ClosePatience is how long Close waits for nodes that have not answered.
const ClosePatience = time.Second

// A Transport is the redlock.Transport of production.
type Transport struct {
	config Config
	clock  clockwork.Clock
	origin time.Time // lanes count the time from here
	routes []*route
	missed func(context.Context, *protocol.Request, protocol.Reply) // see Reporting

	*transportState
}

// transportState is shared with the copies that Reporting makes.
type transportState struct {
	interrupted, closed atomic.Bool
	hasSideLanes        atomic.Bool  // see WithSideLanes
	overdue             atomic.Int64 // calls in overtime

	open      context.Context // of the probes; ends when Close returns, since they may help it until then
	endProbes context.CancelFunc
}

// New returns the production transport over at most 64 nodes. It sends all requests that wait for a node as one
// batch. Its timeouts run on clock c; the node itself decides how long a batch may take.
//
// After Close, broadcasts yield ErrClosed. Close waits up to a second until the requests that were accepted have been
// answered, and names the nodes that did not answer. Releases that a node has not confirmed by then are not sent again.
func New[N protocol.Node](nodes []N, c clockwork.Clock, config Config) *Transport {
	t := &Transport{config: config, clock: c, origin: c.Now(), transportState: new(transportState)}
	t.open, t.endProbes = context.WithCancel(context.Background())
	for i, n := range nodes {
		t.routes = append(t.routes, newRoute(t, i, len(nodes), n))
	}
	return t
}

// Reporting returns the same transport for one lock, which gets the failures that come after a caller
// has left. A node that is always slower than the quorum could otherwise fail for weeks unnoticed.
func (t *Transport) Reporting(missed func(context.Context, *protocol.Request, protocol.Reply)) protocol.Transport {
	own := *t
	own.missed = missed
	return &own
}

// EnableSideLanes implements redlock.WithSideLanes.
func (t *Transport) EnableSideLanes() { t.hasSideLanes.Store(true) }

// LimitBatches changes the limits of a transport that has not been used. Tests overload a lock with it.
func (t *Transport) LimitBatches(forRedis, forOthers batchsize.Limits) {
	for _, r := range t.routes {
		config := &r.transport.config // t may be a copy from Reporting
		config.RedisBatches, config.OtherBatches = forRedis, forOthers
		r.main.size = batchsize.New(r.batchLimits())
		r.main.applySize()
	}
}

// Len returns the number of nodes.
func (t *Transport) Len() int { return len(t.routes) }

// NodeName returns the name of node i for error texts.
func (t *Transport) NodeName(i int) string {
	name := t.routes[i].node.Name()
	for j, other := range t.routes {
		if j != i && other.node.Name() == name { // as all clients of Sentinel do
			return fmt.Sprintf("%s (node %d)", name, i)
		}
	}
	return name
}

func (t *Transport) now() time.Duration { return t.clock.Since(t.origin) }

// Broadcast implements Transport.
func (t *Transport) Broadcast(ctx context.Context, req protocol.Request, timeout time.Duration) iter.Seq[protocol.Reply] {
	return func(yield func(protocol.Reply) bool) { t.BroadcastWith(ctx, req, timeout, broadcast.Options{})(yield) }
}

var (
	_ broadcast.Transport[protocol.Request, protocol.Reply] = (*Transport)(nil)
	_ broadcast.Namer                                       = (*Transport)(nil)
)

// BroadcastWith implements broadcast.Transport. Its iterator is for a single use.
func (t *Transport) BroadcastWith(
	ctx context.Context, req protocol.Request, timeout time.Duration, options broadcast.Options,
) iter.Seq[protocol.Reply] {
	c := &call{transport: t, ctx: ctx, req: req, timeout: timeout, options: options}
	c.replies = make([]protocol.Reply, 0, len(t.routes))
	return c.run
}

// ShardsOf names the shards that have key. It is "" if no node is a cluster.
func (t *Transport) ShardsOf(key string) (shards string) {
	for _, r := range t.routes {
		if r.cluster != nil {
			shards += r.cluster.ShardOf(key)
		}
	}
	return shards
}

// MainLanes returns the worker of each node for keys without a shard.
func (t *Transport) MainLanes() (all []batchsize.Lane) {
	for _, r := range t.routes {
		all = append(all, r.main)
	}
	return all
}

// LanesOf returns the worker of each node for key.
func (t *Transport) LanesOf(key string) (all []batchsize.Lane) {
	for _, r := range t.routes {
		all = append(all, r.workerOf(key))
	}
	return all
}

// Interrupt ends the waits of all calls but Release, now and in future. Their requests are still sent.
func (t *Transport) Interrupt() {
	t.interrupted.Store(true)
	for _, w := range t.workers() {
		w.interrupt()
	}
}

func (t *Transport) workers() (all []*worker) {
	for _, r := range t.routes {
		all = append(all, r.workers()...)
	}
	return all
}

// Close implements Transport.
func (t *Transport) Close() error {
	ctx, cancel := clock.WithTimeout(context.Background(), t.clock, ClosePatience)
	defer cancel()
	defer t.endProbes()
	t.closed.Store(true)
	var errs []error
	var late *workerGroup // named already
	for _, w := range t.workers() {
		if w.group == late {
			continue
		}
		idle := w.drain()
		select {
		case <-idle:
			continue
		case <-ctx.Done():
		}
		select {
		case <-idle: // both were ready
		default:
			late = w.group
			errs = append(errs, fmt.Errorf("%s: %w, still waiting", t.NodeName(w.route.index), protocol.ErrNoAnswer))
		}
	}
	t.awaitSubscriptions(ctx)
	return errors.Join(errs...)
}
