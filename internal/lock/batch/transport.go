// Not simulated: the lock in production.

package batch

import (
	"context"
	"driftlock/clock"
	"driftlock/internal/lock/batchsize"
	"driftlock/internal/lock/broadcast"
	"driftlock/internal/lock/simhook"
	"driftlock/internal/lock/store"
	"errors"
	"fmt"
	"iter"
	"sync/atomic"
	"time"

	"github.com/jonboulle/clockwork"
)

// How requests travel in production: each node or shard has a worker, and each worker a Lane,
// which decides what to send next. A worker needs a goroutine only while there is
// something to send. So an idle lock has none, and a node that hangs holds up one
// goroutine for each lane, whatever the number of callers.

// closePatience is how long Close waits for nodes that have not answered.
const ClosePatience = time.Second

type Transport struct {
	clock  clockwork.Clock
	origin time.Time // lanes count the time from here
	routes []*route
	missed func(context.Context, *store.Request, store.Reply) // see reporting

	*transportState
}

// transportState is shared with the copies that reporting makes.
type transportState struct {
	interrupted, closed atomic.Bool
	HasSideLanes        atomic.Bool  // see WithSideLanes
	overdue             atomic.Int64 // calls in overtime

	open      context.Context // of the probes; ends when Close returns, since they may help it until then
	endProbes context.CancelFunc
}

// NewTransport returns the production transport over at most 64 nodes. It sends all requests that wait for a node as one
// batch. Its timeouts run on clock c; the node itself decides how long a batch may take.
//
// After Close, broadcasts yield ErrClosed. Close waits up to a second until the requests that were accepted have been
// answered, and names the nodes that did not answer. Releases that a node has not confirmed by then are not sent again.
func NewTransport[N store.Node](nodes []N, c clockwork.Clock) *Transport {
	t := &Transport{clock: c, origin: c.Now(), transportState: new(transportState)}
	t.open, t.endProbes = context.WithCancel(context.Background())
	for i, n := range nodes {
		t.routes = append(t.routes, newRoute(t, i, len(nodes), n))
	}
	return t
}

// reporting returns the same transport for one lock, which gets the failures that come after a caller
// has left. A node that is always slower than the quorum could otherwise fail for weeks unnoticed.
func (t *Transport) Reporting(missed func(context.Context, *store.Request, store.Reply)) store.Transport {
	own := *t
	own.missed = missed
	return &own
}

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

// Listen implements Listener.
func (t *Transport) Listen(key string, released func()) (stop func()) {
	return t.Subscribe(key, broadcast.SkipPleas(released), func() {})
}

// listen implements subscriber. In a simulation it does not listen, because that takes goroutines.
//
// Of the nodes' first confirmations, it reports only the one that completes a quorum. Every holder has its key on one of
// those nodes, so a single extra attempt is enough.
func (t *Transport) Subscribe(key string, heard func(string), subscribed func()) (stop func()) {
	var stops []func()
	if t.Simulated() {
		return func() {}
	}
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
			stops = append(stops, listen(key, heard, confirmed))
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

func (t *Transport) now() time.Duration { return t.clock.Since(t.origin) }

// simulated reports whether the clock belongs to package sim/internal/service/bubble, which runs this transport too.
func (t *Transport) Simulated() bool {
	_, is := t.clock.(simhook.Simulated)
	return is
}

// Broadcast implements Transport.
func (t *Transport) Broadcast(ctx context.Context, req store.Request, timeout time.Duration) iter.Seq[store.Reply] {
	return func(yield func(store.Reply) bool) { t.BroadcastWith(ctx, req, timeout, broadcast.Options{})(yield) }
}

var (
	_ broadcast.Transport[store.Request, store.Reply] = (*Transport)(nil)
	_ broadcast.Namer                                 = (*Transport)(nil)
)

// BroadcastWith implements broadcast.Transport. Its iterator is for a single use.
func (t *Transport) BroadcastWith(
	ctx context.Context, req store.Request, timeout time.Duration, options broadcast.Options,
) iter.Seq[store.Reply] {
	c := &call{transport: t, ctx: ctx, req: req, timeout: timeout, options: options}
	c.replies = make([]store.Reply, 0, len(t.routes))
	return c.run
}

// shardsOf names the shards that have key. It is "" if no node is a cluster.
func (t *Transport) ShardsOf(key string) (shards string) {
	for _, r := range t.routes {
		if r.cluster != nil {
			shards += r.cluster.ShardOf(key)
		}
	}
	return shards
}

// mainLanes returns the worker of each node for keys without a shard.
func (t *Transport) MainLanes() (all []batchsize.Lane) {
	for _, r := range t.routes {
		all = append(all, r.main)
	}
	return all
}

// lanesOf returns the worker of each node for key.
func (t *Transport) LanesOf(key string) (all []batchsize.Lane) {
	for _, r := range t.routes {
		all = append(all, r.workerOf(key))
	}
	return all
}

// interrupt ends the waits of all calls but Release, now and in future. Their requests are still sent.
func (t *Transport) Interrupt() {
	t.interrupted.Store(true)
	for _, w := range t.Workers() {
		w.interrupt()
	}
}

func (t *Transport) Workers() (all []*worker) {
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
	for _, w := range t.Workers() {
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
			errs = append(errs, fmt.Errorf("%s: %w, still waiting", t.NodeName(w.Route.index), store.ErrNoAnswer))
		}
	}
	t.awaitSubscriptions(ctx)
	return errors.Join(errs...)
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
