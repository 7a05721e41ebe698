package redlock

// A lane orders requests, but Go's scheduler knows no priorities: with 100,000 goroutines at work, a
// renewal waits for a processor behind all of them. So a gate limits the work in flight to what keeps the
// lanes full. What waits at the gate costs no processor time.
//
//   - Renewals and attempts have separate slots, so an attempt never holds up a renewal.
//   - Renewals pass earliest deadline first, and attempts in the order of arrival.
//   - No attempt passes while a renewal waits. So a lock stops granting when it can just renew what it
//     holds in a third of the TTL, and has the other two thirds in reserve.
//   - An attempt that finds the servers silent tells those that wait, so an outage is reported in time.

import (
	"container/heap"
	"container/list"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"driftlock/internal/broadcast"
)

const (
	attemptSlots = 2 * batchMax
	renewalSlots = 4 * batchMax
)

type gate struct {
	mu                 sync.Mutex // guards the rest, and the tickets
	attempts, renewals int        // in flight
	tickets            list.List  // of *ticket: the attempts that wait
	due                renewalHeap
	failing            bool      // the last renewal found an outage
	lastOutage         time.Time // when the tickets were last told of one
}

// A ticket is an attempt that waits at a gate.
type ticket struct {
	timeout time.Duration // its node timeout
	wake    context.CancelFunc

	admitted bool
	outage   *failure  // or else: what another attempt has found
	since    time.Time // when that one started
}

// gateOf returns the gate for a key. Each shard of a cluster has its own, or one that hangs would take
// all slots.
func (l *core) gateOf(key string) *gate {
	if t, ok := l.transport.(*transport); ok {
		if shards := t.shardsOf(key); shards != "" {
			g, _ := l.shardGates.LoadOrStore(shards, new(gate))
			return g.(*gate)
		}
	}
	return &l.gate
}

// gatedAttempt makes an attempt when it has a slot, for which it waits up to t.maxWait.
func (l *core) gatedAttempt(ctx context.Context, key string, t terms) (*lease, time.Time, *failure) {
	g := l.gateOf(key)
	switch k := g.enter(ctx, l, t.timeout, t.maxWait); {
	case k.outage != nil:
		f := &failure{op: OpAcquire.String(), key: key, class: ErrNoQuorum, tally: k.outage.tally}
		f.note = "not sent, because an attempt before it failed"
		return nil, k.since, f
	case !k.admitted && l.closed.Load():
		return nil, l.began(), &failure{op: OpAcquire.String(), key: key, class: ErrClosed}
	case !k.admitted:
		f := &failure{op: OpAcquire.String(), key: key, class: ErrOverloaded}
		f.note = "it waited behind renewals and other attempts"
		return nil, l.began(), f
	}
	defer g.leave()
	s, start, f := l.attempt(ctx, key, t)
	unreachable := f != nil && f.class == ErrNoQuorum && (errors.Is(f, ErrNoAnswer) || errors.Is(f, ErrUnsent))
	if unreachable && !broadcast.Ended(ctx) {
		g.shareOutage(l, f, start, t.timeout)
	}
	return s, start, f
}

// enter waits for the slot of an attempt. If the ticket is admitted, the caller must leave.
func (g *gate) enter(ctx context.Context, l *core, timeout, maxWait time.Duration) ticket {
	g.mu.Lock()
	if g.open() { // then no ticket waits
		g.attempts++
		g.mu.Unlock()
		return ticket{admitted: true}
	}
	ctx, wake := context.WithCancel(ctx)
	defer wake()
	k := &ticket{timeout: timeout, wake: wake}
	place := g.tickets.PushBack(k)
	g.mu.Unlock()

	l.sleep(ctx, maxWait)

	g.mu.Lock()
	defer g.mu.Unlock()
	g.tickets.Remove(place)
	return *k
}

// open reports whether an attempt may pass. Renewals also pile up in an outage, which attempts must find.
func (g *gate) open() bool { return g.attempts < attemptSlots && (len(g.due) == 0 || g.failing) }

func (g *gate) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.attempts--
	g.admit()
}

// admit gives the free slots to the attempts that wait. The caller holds mu.
func (g *gate) admit() {
	for g.open() && g.tickets.Len() > 0 {
		k := g.tickets.Remove(g.tickets.Front()).(*ticket)
		g.attempts++
		k.admitted = true
		k.wake()
	}
}

// shareOutage fails the attempts that wait, up to one that has more patience than the request that failed.
// Requests that were in flight together have seen the same silence, so only the first of them counts.
func (g *gate) shareOutage(l *core, f *failure, start time.Time, timeout time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.tickets.Len() == 0 || start.Before(g.lastOutage) {
		return
	}
	g.lastOutage = l.clock.Now()
	for e := g.tickets.Front(); e != nil && e.Value.(*ticket).timeout <= timeout; e = g.tickets.Front() {
		k := g.tickets.Remove(e).(*ticket)
		k.outage, k.since = f, start
		k.wake()
	}
}

// renew runs the renewal of w, and then those that wait. If no slot is free, it leaves w to the goroutines
// that have one.
func (g *gate) renew(w *watch) {
	r := renewal{w, w.token.ValidUntil()}
	g.mu.Lock()
	if g.renewals == renewalSlots {
		heap.Push(&g.due, r)
		g.mu.Unlock()
		return
	}
	g.renewals++
	g.mu.Unlock()
	for w != nil {
		w = g.nextRenewal(w.renew())
	}
}

// nextRenewal takes the result of a renewal, and returns the watch that gets its slot, if any.
func (g *gate) nextRenewal(err error) *watch {
	g.mu.Lock()
	defer g.mu.Unlock()
	defer g.admit()
	g.failing = errors.Is(err, ErrNoQuorum)
	if len(g.due) == 0 {
		g.renewals--
		return nil
	}
	return heap.Pop(&g.due).(renewal).watch
}

type renewal struct {
	watch    *watch
	deadline time.Time
}

// A renewalHeap has the earliest deadline on top.
type renewalHeap []renewal

func (h renewalHeap) Len() int           { return len(h) }
func (h renewalHeap) Less(i, j int) bool { return h[i].deadline.Before(h[j].deadline) }
func (h renewalHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *renewalHeap) Push(x any)        { *h = append(*h, x.(renewal)) }

func (h *renewalHeap) Pop() any {
	last := len(*h) - 1
	r := (*h)[last]
	*h = slices.Delete(*h, last, last+1)
	return r
}
