package redlock

// A contended lock is often granted by a bare quorum, because a competitor had the other nodes for a
// moment. One failure would then cost the lock. So its watch takes those nodes afterwards.
// docs/design.md has the argument for these rules:
//
//  1. A backfill never moves the deadline.
//  2. It goes only to nodes that have refused the key, and were never seen with it.
//  3. Such a node is on probation: its yes counts as a no, until an extend that began after the node
//     had the key has been won without it.
//  4. It carries no fencing token, and the holder keeps its own.
//  5. It is never sent after the release, and the release goes wherever it went.

import (
	"context"
	"time"

	"driftlock/internal/lock/broadcast"
)

// The first backfill is due after this part of the node timeout, when the loser of the race has probably
// released its keys. The backoff then grows up to the node timeout. After that, each renewal tries once.
const (
	firstBackfillDivisor = 64
	backfillGrowth       = 4
)

// maxBackfills limits those in flight, so that they never crowd out renewals. Others wait for their next turn.
const maxBackfills = 256

// planBackfill sets the timer for a backfill, unless every node has had the key. The caller holds mu.
func (w *watch) planBackfill(after time.Duration) {
	coverage := w.token.l.coverage
	if coverage == nil || w.over || coverage.Had.Load() == 1<<w.lock.n-1 {
		return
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

// missing returns the nodes that have refused the key, and were never seen with it.
func (w *watch) missing() uint64 {
	if c := w.token.l.coverage; c != nil {
		return c.Refused.Load() &^ c.Had.Load()
	}
	return 0
}

// backfill sets the key on the nodes that the grant missed, and ends their probation with an extend.
func (w *watch) backfill() {
	l, s := w.lock, w.token.l
	missing := w.missing()
	if missing == 0 || w.ctx.Err() != nil || !w.token.Valid() {
		return
	}
	defer l.backfills.Add(-1)
	if l.backfills.Add(1) > maxBackfills {
		return
	}
	req := Request{Op: OpAcquire, Key: w.key, Owner: s.owner, TTL: w.ttl.Truncate(time.Millisecond)}
	s.mu.Lock()
	s.longest = max(s.longest, req.TTL)
	s.mu.Unlock()
	s.probation.Or(missing)

	ctx, timeout := context.WithoutCancel(w.ctx), l.nodeTimeout(w.ttl)
	options := broadcast.Options{
		QueueLimit: queueLimit(req.Op, req.TTL, timeout),
		Coverage:   s.coverage,
		Backfill:   &broadcast.Backfill{Nodes: missing, Held: w.ctx},
	}
	taken := false
	for r := range l.own.BroadcastWith(ctx, req, timeout, options) {
		taken = taken || r.Status == Done
	}
	if taken && w.ctx.Err() == nil {
		// A loss ends the watch by itself. After any other failure the next renewal ends the probation.
		w.locker.TryExtend(ctx, w.key, w.token, w.ttl)
	}
}
