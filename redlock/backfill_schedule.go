package redlock

// When a watch sets its key on the nodes that lack it (backfill.go). Right after a race, the loser still has those nodes.
// So the watch tries a few times, with growing pauses. With a node timeout of 500 ms, it tries 8 ms after its start, and
// then after a further 31, 125 and 500 ms. It stops as soon as every node has the key. Later, it tries once after each
// renewal that has found a node without the key.

import (
	"context"
	"errors"
	"time"

	"driftlock/internal/lock/defaults"
)

const (
	// The first pause is this part of the node timeout, after which the loser has probably released its keys.
	firstBackfillDivisor = 64

	// Each pause is so many times the last one, which makes four tries up to the node timeout.
	backfillGrowth = 4
)

// planBackfill sets the timer for a backfill, unless every node has the key. The caller holds mu.
func (w *watch) planBackfill(after time.Duration) {
	if !w.mayBackfill() || w.over || w.token.state.covered() {
		return
	}
	if w.backfillTimer != nil {
		w.backfillTimer.Stop()
	}
	w.backfillTimer = w.lock.clock.AfterFunc(after, func() {
		w.backfill()
		w.mu.Lock()
		defer w.mu.Unlock()
		if next := after * backfillGrowth; 0 < next && next <= w.lock.nodeTimeout(w.ttl) {
			w.planBackfill(next)
		}
	})
}

// retryBackfill plans a backfill that has found too many in flight. It can't wait for the next renewal, because renewals
// end in batches, and so it would meet the same crowd again.
func (w *watch) retryBackfill() {
	least := defaults.NodeTimeout(w.ttl) // the user's may be longer than the time between renewals
	after := least + time.Duration(w.lock.rand()%uint64(least))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.planBackfill(after)
}

// backfill sets the key on the nodes that lack it, if there are any.
func (w *watch) backfill() {
	if !w.wantsBackfill() || w.ctx.Err() != nil {
		return
	}
	b := backfill{lock: w.lock, locker: w.locker, key: w.key, token: w.token, ttl: w.ttl, held: w.ctx}
	if !b.run() {
		w.retryBackfill()
	}
}

// mayBackfill is false if a quorum needs all nodes, or the transport can't send a request to only some of them. It is also
// false if the renewals go through a lock over fewer servers, which could not outvote a node on probation.
func (w *watch) mayBackfill() bool { return w.token.state.backfiller != nil && w.renewer.n >= w.lock.n }

// wantsBackfill reports whether nodes lack the key.
func (w *watch) wantsBackfill() bool {
	s := w.token.state
	s.mu.Lock()
	defer s.mu.Unlock()
	return w.mayBackfill() && s.lease.Missing() != 0
}

// renewThroughGranter follows a renewal that has failed with err, and reports whether the granting lock has made up for it.
//
// Say that a lock over A, B and C has granted the token, and the renewals go through a lock over only A and B. While a node
// is on probation, that lock needs three votes, which it can never get. Only the granting lock can then end the probation.
// mayBackfill normally prevents this, but a wrapper may hide the smaller lock, or an earlier watch may have done the
// backfill.
func (w *watch) renewThroughGranter(ctx context.Context, err error) bool {
	f, ok := errors.AsType[*failure](err)
	granter := w.token.state.backfiller
	return ok && f.tally.RulesOut(0) && granter != nil && granter.TryExtend(ctx, w.key, w.token, w.ttl) == nil
}
