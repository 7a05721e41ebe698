// Not simulated: the lock in production.

package transport

import (
	"time"

	"driftlock/clock"

	"github.com/jonboulle/clockwork"
)

// A batch that gets no answer has one of two causes. If the server is frozen, the batch must stay in flight, so that it is
// executed before the next one when the server thaws. But if a firewall has dropped only the batch's connection, waiting
// for the client's read timeout of 3 to 5 s could cost a lock. So the worker probes the server on another connection.
// With a node timeout of 500 ms:
//
//	0ms    a batch of renewals is sent on a connection that a firewall has dropped
//	500ms  there is no answer, and the probe asks on another connection
//	501ms  the server answers the probe
//	601ms  the batch is still unanswered, so the worker abandons it, and sends its next batch on a working connection
//
// If the probe gets no answer either, the worker keeps waiting for its batch.

// shortestProbe keeps a lock with a tiny TTL from condemning a connection that others share.
const shortestProbe = 100 * time.Millisecond

// probeIfSilent starts a probe if Redis has not answered for timeout. The caller holds mu.
func (w *worker) probeIfSilent(now, timeout time.Duration) {
	isSilent := len(w.lane.batch) > 0 && w.silentFor(now) >= timeout && w.route.transport.open.Err() == nil
	if isSilent && w.route.cluster != nil {
		w.route.cluster.Reload() // a replica may have taken over
	}
	if isSilent && w.route.redis != nil && !w.group.probing {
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

// probe abandons the silent batches if the server answers on another connection. One probe serves all workers whose
// batches were in flight when it began. It abandons nothing if this process is so short of CPU time that it may only have
// missed their answers.
func (w *worker) probe(inFlight map[*worker]uint64, key string, nodeTimeout time.Duration) {
	ctx, ownBatch, timeout := w.route.transport.open, inFlight[w], max(nodeTimeout, shortestProbe)
	result, dialErr := w.route.redis.Probe(ctx, key, timeout)
	w.mu.Lock()
	if w.batches == ownBatch {
		w.group.dialErr = dialErr
	}
	w.mu.Unlock()

	clock.Sleep(ctx, clockwork.NewRealClock(), shortestProbe) // a server that has just thawed answers the batch too
	serverAnswers := result == AnswersInPool
	if result == AnswersOutsidePool && !w.hasAnsweredSince(ownBatch) {
		serverAnswers = w.route.redis.ClearPool(ctx, key, timeout)
	}
	serverAnswers = serverAnswers && ctx.Err() == nil && !starved(timeout)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.group.probing = false
	now := w.route.transport.now()
	for _, other := range w.group.inUse() {
		batch, hadBatch := inFlight[other]
		hasSameBatch := hadBatch && other.batches == batch
		if serverAnswers && hasSameBatch && other.silentFor(now) >= nodeTimeout {
			other.abandonBatch(now)
		}
	}
}

// abandonBatch fails the requests in flight, and starts a new goroutine for the next batch. The caller holds mu.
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
