// Not simulated: the lock in production.

package transport

import (
	"time"

	"driftlock/clock"

	"github.com/jonboulle/clockwork"
)

// How a worker finds out whether its server is silent, or only the connection of its batch.

// shortestProbe keeps a lock with a tiny TTL from condemning a connection that others share.
const shortestProbe = 100 * time.Millisecond

// probeIfSilent starts a probe if Redis has not answered for timeout. The caller holds mu.
func (w *worker) probeIfSilent(now, timeout time.Duration) {
	silent := len(w.lane.batch) > 0 && w.silentFor(now) >= timeout && w.route.transport.open.Err() == nil
	if silent && w.route.cluster != nil {
		w.route.cluster.Reload() // a replica may have taken over
	}
	if silent && w.route.redis != nil && !w.group.probing {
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
	ctx, batch, timeout := w.route.transport.open, batches[w], max(nodeTimeout, shortestProbe)
	result, dialErr := w.route.redis.Probe(ctx, key, timeout)
	w.mu.Lock()
	if w.batches == batch {
		w.group.dialErr = dialErr
	}
	w.mu.Unlock()

	clock.Sleep(ctx, clockwork.NewRealClock(), shortestProbe) // a server that has just thawed answers the batch too
	alive := result == AnswersInPool
	if result == AnswersOutsidePool && !w.hasAnsweredSince(batch) {
		alive = w.route.redis.ClearPool(ctx, key, timeout)
	}
	alive = alive && ctx.Err() == nil && !starved(timeout)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.group.probing = false
	now := w.route.transport.now()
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
	w.size.Restart()
	w.startSender(now)
}

// hasAnsweredSince reports whether a batch has ended, and the node has answered the latest batch.
func (w *worker) hasAnsweredSince(batch uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.batches != batch && !w.lane.unanswered
}
