// Not simulated: the lock in production.

package batch

import (
	"cmp"
	"context"
	"driftlock/clock"
	"driftlock/internal/lock/batchsize"
	"driftlock/internal/lock/store"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jonboulle/clockwork"
)

// shortestProbe keeps a lock with a tiny TTL from condemning a connection that others share.
const shortestProbe = 100 * time.Millisecond

// A worker sends the batches of one lane to its node. It has a goroutine only while there is
// something to send.
type worker struct {
	Route *route
	group *workerGroup

	// progress is when the sender started or last ended a batch. Thousands of callers read it, and
	// the sender must not queue for mu behind them.
	progress atomic.Int64

	// planned is that of size, for the batch in flight.
	planned atomic.Int64

	// limit and rate are those of size and throughput, for the gate.
	limit, rate atomic.Int64

	mu         *sync.Mutex // that of the group; guards the rest
	lane       Lane
	Size       batchsize.Window
	throughput batchsize.Throughput
	sender     *sender
	busy       bool            // the sender runs
	batches    uint64          // how many have ended
	idle       chan struct{}   // made by drain, and closed when nothing is in flight any more
	retry      clockwork.Timer // starts the worker again for the releases that the lane owes

	dials bool // it is a side lane whose first batch needs a new connection
}

// A sender is the state of the goroutine that calls the node. A worker replaces one that is stuck on a
// silent connection. The old one's context ends, so that it sends nothing more, and its replies are dropped.
type sender struct {
	ctx     context.Context
	abandon context.CancelFunc
	replies []store.Reply // to the batch in flight

	unwritten atomic.Bool // the batch in flight is known to wait for a connection to Redis
}

func newWorker(r *route, g *workerGroup, limits batchsize.Limits) *worker {
	w := &worker{Route: r, group: g, mu: &g.mu, lane: Lane{Node: r.index}, Size: batchsize.New(limits)}
	w.ApplySize()
	w.rate.Store(int64(batchsize.Unknown))
	return w
}

// push queues the request of c. It returns the worker that has it, and whether the node is stuck.
func (g *workerGroup) push(c *call, now, timeout time.Duration) (w *worker, stuck bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if c.transport.closed.Load() {
		c.Receive(store.Reply{Node: g.main.lane.Node, Err: store.ErrClosed})
		return g.main, false
	}
	g.main.Size.FitTimeout(now, timeout, c.req.TTL)
	g.main.ApplySize()
	w = g.choose(now, &c.req, timeout)
	stuck = w.lane.Push(now, &c.req, timeout, c)
	w.start(now)
	if stuck {
		w.probeIfSilent(now, timeout)
	}
	if !w.busy && w != g.main { // the lane has answered the request itself
		g.closeSide(w)
	}
	return w, stuck
}

// start starts a goroutine if there is something to send and none runs. The caller holds mu.
func (w *worker) start(now time.Duration) {
	if !w.busy && w.lane.Ready(now) {
		w.startSender(now)
	}
}

func (w *worker) startSender(now time.Duration) {
	if w.sender == nil {
		w.sender = new(sender)
		w.sender.ctx, w.sender.abandon = context.WithCancel(withUnwritten(context.Background(), &w.sender.unwritten))
	}
	s := w.sender
	w.busy = true
	w.progress.Store(int64(now))
	clock.Go(w.Route.transport.clock, func() {
		if w.Route.Redis != nil {
			growStack(0)
		}
		for reqs := w.settleAndTake(s); reqs != nil; reqs = w.settleAndTake(s) {
			w.send(s, reqs)
		}
	})
}

// growStack makes room for the calls of go-redis while the stack is almost empty. To copy it later, from the depth of
// a read, costs a tenth of a lone request's processor time.
//
//go:noinline
func growStack(i int) byte {
	var room [8 << 10]byte
	return room[i]
}

func (w *worker) send(s *sender, reqs []*store.Request) {
	r := w.Route
	err := r.runID.check(s.ctx)
	for range reqs {
		s.replies = append(s.replies, store.Reply{Err: cmp.Or(err, store.ErrNoAnswer)})
	}
	switch {
	case err != nil:
	case r.Redis != nil:
		r.Redis.DoUntil(s.ctx, reqs, s.replies)
		s.unwritten.Store(false)
	default:
		r.node.Do(reqs, s.replies)
	}
}

// settleAndTake settles the last batch and returns the next one. If there is none, it returns nil, and the
// goroutine must end.
func (w *worker) settleAndTake(s *sender) []*store.Request {
	t := w.Route.transport
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.sender != s {
		return nil
	}
	if len(s.replies) > 0 {
		now := t.now()
		w.progress.Store(int64(now))
		w.batches++
		w.lane.Settle(now, s.replies)
		w.group.learn(now, w, s.replies)
		if w.lane.unanswered {
			w.Size.Restart()
		} else {
			w.group.dialErr = nil
			w.measure(now, s.replies)
		}
		s.replies = s.replies[:0]
	}
	if !t.Simulated() && w == w.group.main && w.lane.backlog.len == 0 { // a simulation decides by itself who runs
		w.mu.Unlock()
		gather()
		w.mu.Lock()
	}
	now := t.now()
	w.Size.Decay(now)
	w.ApplySize()
	reqs := w.lane.Take(now)
	w.planned.Store(int64(w.Size.Planned(len(reqs))))
	if reqs == nil {
		w.rest()
	}
	return reqs
}

// measure learns from a batch that the node has answered.
func (w *worker) measure(now time.Duration, replies []store.Reply) {
	b := batchsize.Batch{Took: now - w.lane.since, Requests: len(replies), Failed: true}
	for _, r := range replies {
		b.Failed = b.Failed && r.Status == store.Failed
		// A database commits only what it writes, so a refusal may be many times cheaper. In Redis it is not.
		if r.Status == store.Done || r.Status != store.Failed && w.Route.Redis != nil {
			b.Costly++
		}
	}
	w.throughput.Observe(b, w.Size.Observe(now, b))
	w.rate.Store(int64(w.throughput.Rate()))
}

func (w *worker) ApplySize() {
	if limit := w.Size.Limit(); limit != w.lane.limit {
		w.lane.limit = limit
		w.limit.Store(int64(limit))
	}
}

// BatchLimit implements batchsize.Lane.
func (w *worker) BatchLimit() int { return int(w.limit.Load()) }

// Throughput implements batchsize.Lane.
func (w *worker) Throughput() batchsize.PerHour { return batchsize.PerHour(w.rate.Load()) }

// gather lets the callers who are about to ask join the batch. Without that, many goroutines get a tenth
// fewer locks. In a process that is short of processor time, each yield delays the renewals.
func gather() {
	began := time.Now()
	for i := 0; i < 5 && time.Since(began) < time.Millisecond; i++ {
		runtime.Gosched()
	}
}

// rest notes that the goroutine ends.
func (w *worker) rest() {
	w.busy = false
	if w.idle != nil {
		close(w.idle)
	}
	if w == w.group.main {
		w.planRetry()
	} else {
		w.group.closeSide(w)
	}
}

// planRetry sets the timer for the releases that must be sent again.
func (w *worker) planRetry() {
	t := w.Route.transport
	if w.retry != nil {
		w.retry.Stop()
	}
	if at, owes := w.lane.Retry(); owes && !t.closed.Load() {
		w.retry = t.clock.AfterFunc(at-t.now(), func() {
			w.mu.Lock()
			defer w.mu.Unlock()
			if !t.closed.Load() {
				w.start(t.now())
			}
		})
	}
}

// checkSilence returns how long the node has not answered, for a caller whose timer has fired, and may start a probe.
// If the batch in flight was sized for a longer timeout than the caller's, its extra time is not the node's fault.
func (w *worker) checkSilence(now, timeout time.Duration) time.Duration {
	now -= max(0, time.Duration(w.planned.Load())-batchsize.Budget(timeout))
	if w.silentFor(now) >= timeout {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.probeIfSilent(now, timeout)
	}
	return w.silentFor(now)
}

func (w *worker) silentFor(now time.Duration) time.Duration {
	return max(0, now-time.Duration(w.progress.Load()))
}

// noAnswer returns ErrNoAnswer, with the reason if a probe has found one, or if the batch has no connection yet.
func (w *worker) noAnswer() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.group.dialErr != nil {
		return fmt.Errorf("%w: %w", store.ErrNoAnswer, w.group.dialErr)
	}
	if w.sender != nil && w.sender.unwritten.Load() {
		return ErrNoConnection
	}
	return store.ErrNoAnswer
}

// probeIfSilent starts a probe if Redis has not answered for timeout. The caller holds mu.
func (w *worker) probeIfSilent(now, timeout time.Duration) {
	silent := len(w.lane.batch) > 0 && w.silentFor(now) >= timeout && w.Route.transport.open.Err() == nil
	if silent && w.Route.cluster != nil {
		w.Route.cluster.Reload() // a replica may have taken over
	}
	if silent && w.Route.Redis != nil && !w.group.probing {
		w.group.probing = true
		go w.probe(w.group.inFlight(), w.lane.batch[0].req.Key, timeout)
	}
}

// inFlight returns the number of each worker's batch, if it has one. The caller holds mu.
func (g *workerGroup) inFlight() map[*worker]uint64 {
	batches := map[*worker]uint64{}
	for _, w := range g.inUse() {
		if len(w.lane.batch) > 0 {
			batches[w] = w.batches
		}
	}
	return batches
}

// probe gives up a batch if the server answers on another connection. That is what the client's read
// timeout would do later. The batch of a frozen server stays in flight, so that it is executed before
// the next one when the server thaws. One probe serves all lanes whose batches were in flight when it began.
func (w *worker) probe(batches map[*worker]uint64, key string, nodeTimeout time.Duration) {
	ctx, batch, timeout := w.Route.transport.open, batches[w], max(nodeTimeout, shortestProbe)
	result, dialErr := w.Route.Redis.Probe(ctx, key, timeout)
	w.mu.Lock()
	if w.batches == batch {
		w.group.dialErr = dialErr
	}
	w.mu.Unlock()

	clock.Sleep(ctx, clockwork.NewRealClock(), shortestProbe) // a server that has just thawed answers the batch too
	alive := result == AnswersInPool
	if result == AnswersOutsidePool && !w.hasAnsweredSince(batch) {
		alive = w.Route.Redis.ClearPool(ctx, key, timeout)
	}
	alive = alive && ctx.Err() == nil && !starved(timeout)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.group.probing = false
	now := w.Route.transport.now()
	for _, other := range w.group.inUse() {
		if number, was := batches[other]; alive && was && other.batches == number && other.silentFor(now) >= nodeTimeout {
			other.abandonBatch(now)
		}
	}
}

// abandonBatch replaces the sender. The caller holds mu.
func (w *worker) abandonBatch(now time.Duration) {
	why := errSilentConnection
	if w.sender.unwritten.Load() {
		why = ErrNoConnection
	}
	w.sender.abandon()
	w.sender = nil
	w.batches++
	w.lane.abandon(now, why)
	w.Size.Restart()
	w.startSender(now)
}

// hasAnsweredSince reports whether a batch has ended, and the node has answered the latest batch.
func (w *worker) hasAnsweredSince(batch uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.batches != batch && !w.lane.unanswered
}

// interrupt wakes every caller that waits for this worker.
func (w *worker) interrupt() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, it := range w.lane.pending() {
		if c, ok := it.to.(*call); ok {
			c.wake()
		}
	}
}

// drain returns a channel that is closed when nothing is in flight. The transport must be closed.
func (w *worker) drain() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.idle == nil {
		w.idle = make(chan struct{})
		if !w.busy {
			close(w.idle)
			w.planRetry() // stops the timer
		}
	}
	return w.idle
}
