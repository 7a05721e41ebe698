package redlock

// A lane orders requests, but Go's scheduler knows no priorities: with 100,000 goroutines at work, a
// renewal waits for a processor behind all of them. So a gate limits the work in flight to what keeps the
// lanes full. What waits at the gate costs no processor time.
//
//   - Renewals and attempts have separate slots, so an attempt never holds up a renewal.
//   - Renewals pass earliest deadline first (renewals.go). Attempts pass in the order of tickets.go.
//   - The gate is full while more renewals are due than it has slots. Then no attempt passes. So a lock
//     stops granting when it can just renew what it holds in a third of the TTL, and has the other two
//     thirds in reserve. It is also full while it is overbooked.
//   - A few nested attempts pass even then, because their callers hold the capacity that they wait for.
//   - An attempt that finds the servers silent tells those that wait, so an outage is reported in time.

import (
	"context"
	"slices"
	"sync"
	"time"

	"driftlock/clock"
	"driftlock/internal/lock/broadcast"
	"driftlock/redlock/internal/batchsize"
	"driftlock/redlock/internal/lease"
)

// The slots of a gate, in batches.
const (
	attemptBatches = 2
	renewalBatches = 4
	leastGateBatch = 4 // in requests: a node that has not answered yet takes only one
)

type gate struct {
	workers []*worker // one for each node; nil unless the transport is the production one

	mu                 sync.Mutex        // guards the rest, and the tickets
	attempts, renewals int               // in flight
	renewalsByTTL      [64]int32         // in flight, by ttlClass
	dueExtends         int               // extends in flight whose lock is due, also those of the user
	booked             batchsize.PerHour // to renew each watched lock after 2/5 of its TTL
	tickets            tickets           // the attempts that wait
	due                renewalHeap
	reserves           reserves
	failing            bool      // the last renewal found an outage
	lastOutage         time.Time // when the tickets were last told of one
}

// gateOf returns the gate for a key. Each shard of a cluster has its own, or one that hangs would take
// all slots.
func (l *core) gateOf(key string) *gate {
	if t, ok := l.transport.(*transport); ok {
		if shards := t.shardsOf(key); shards != "" {
			g, ok := l.shardGates.Load(shards)
			if !ok {
				g, _ = l.shardGates.LoadOrStore(shards, &gate{workers: t.workersOf(key)})
			}
			return g.(*gate)
		}
	}
	return &l.gate
}

// batch returns how many requests a quorum of the nodes takes at once.
func (g *gate) batch() int {
	if len(g.workers) == 0 {
		return batchsize.Default
	}
	limit := g.ofQuorum(func(w *worker) int64 { return w.limit.Load() })
	return max(int(limit), leastGateBatch)
}

// ofQuorum returns the highest value that a quorum of the workers reaches.
func (g *gate) ofQuorum(value func(*worker) int64) int64 {
	if len(g.workers) == 1 {
		return value(g.workers[0])
	}
	values := make([]int64, 0, 8)
	for _, w := range g.workers {
		values = append(values, value(w))
	}
	slices.Sort(values)
	return values[len(values)-lease.Quorum(len(values))]
}

func (g *gate) attemptSlots() int { return attemptBatches * g.batch() }
func (g *gate) renewalSlots() int { return renewalBatches * g.batch() }

// full reports whether the lock holds as much as it can renew. Renewals also pile up in an outage, which
// attempts must find. The caller holds mu.
func (g *gate) full() bool {
	behind := len(g.due) > 0 || g.dueExtends > 0 && g.dueExtends > g.renewalSlots()
	return !g.failing && (behind || g.overbooked())
}

// overbooked reports whether the nodes could not renew every watched lock in 2/5 of its
// TTL. That happens without a renewal being late, if short TTLs are granted before long ones are first due.
func (g *gate) overbooked() bool {
	if g.booked == 0 || len(g.workers) == 0 {
		return false
	}
	return g.booked > batchsize.PerHour(g.ofQuorum(func(w *worker) int64 { return w.rate.Load() }))
}

// booking returns the renewals that a watch books.
func booking(ttl time.Duration) batchsize.PerHour { return batchsize.Rate(5, 2*ttl) }

// book adds to the rate of renewals that the watches need, or takes from it.
func (g *gate) book(renewals batchsize.PerHour) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.booked += renewals
	g.admit()
}

func (g *gate) isFull() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.full()
}

// gatedAttempt makes an attempt when it has a slot, for which it waits up to t.maxWait.
func (l *core) gatedAttempt(ctx context.Context, key string, t terms) (*tokenState, time.Time, *failure) {
	g := l.gateOf(key)
	switch k := g.enter(ctx, l, key, t); {
	case k.admitted:
		return l.attempt(ctx, key, t, slot{g, k.claim})
	case k.outage != nil:
		f := &failure{op: OpAcquire.String(), key: key, class: ErrNoQuorum, tally: *k.outage}
		f.note = "not sent, because an attempt before it failed"
		return nil, k.since, f
	case l.closed.Load():
		return nil, l.began(), &failure{op: OpAcquire.String(), key: key, class: ErrClosed}
	}
	return nil, l.began(), errAtGate(key)
}

func errAtGate(key string) *failure {
	f := &failure{op: OpAcquire.String(), key: key, class: ErrOverloaded}
	f.note = "it waited behind renewals and other attempts"
	return f
}

// enter waits for the slot of an attempt. If the verdict admits it, the caller must leave the slot.
//
// It sleeps without a helper. Any number of goroutines may wait here, and a few more frames would double
// their stacks.
func (g *gate) enter(ctx context.Context, l *core, key string, t terms) verdict {
	if g.enterAtOnce() {
		return verdict{admitted: true}
	}
	waiting, wake := context.WithCancel(ctx)
	defer wake()
	id, open := l.dependents.add(wake)
	if !open {
		return verdict{}
	}
	defer l.dependents.remove(id)

	k := &ticket{depth: depthOf(ctx), terms: t, wake: wake}
	g.join(k)
	if len(l.observers) > 0 && t.timeout < t.maxWait {
		began := l.began()
		if clock.Sleep(waiting, l.clock, t.timeout); broadcast.Ended(waiting) {
			return g.withdraw(k)
		}
		g.reportDelay(ctx, l, key, k, began)
		t.maxWait -= t.timeout
	}
	clock.Sleep(waiting, l.clock, t.maxWait)
	return g.withdraw(k)
}

func (g *gate) enterAtOnce() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	free := g.tickets.len == 0 && g.attempts < g.attemptSlots() && !g.full()
	if free {
		g.attempts++
	}
	return free
}

func (g *gate) join(k *ticket) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tickets.add(k)
	g.admit()
}

// withdraw ends the wait of a ticket, if nothing else has.
func (g *gate) withdraw(k *ticket) verdict {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tickets.remove(k)
	return k.verdict
}

// reportDelay tells the observers that k waits. If one panics, nobody will use the slot of k.
func (g *gate) reportDelay(ctx context.Context, l *core, key string, k *ticket, began time.Time) {
	panicked := true
	defer func() {
		if panicked && g.withdraw(k).admitted {
			(&slot{g, k.claim}).leave(nil)
		}
	}()
	l.report(ctx, began, Event{Kind: Delayed, Key: key, Err: errAtGate(key)})
	panicked = false
}

// A slot is the permission for one attempt.
type slot struct {
	gate  *gate
	claim *claim // nil unless it came from a reserve
}

// leave frees the slot. Granted is the lease that the attempt got, if any. Only the first call counts.
func (s *slot) leave(granted *tokenState) {
	g := s.gate
	if g == nil {
		return
	}
	s.gate = nil
	g.mu.Lock()
	defer g.mu.Unlock()
	g.attempts--
	s.claim.settle(granted)
	g.admit()
}

// admit gives the free slots to the attempts that wait. The caller holds mu.
func (g *gate) admit() {
	if g.tickets.len == 0 && g.reserves == nil {
		return
	}
	full := g.full()
	if !full {
		g.reserves = nil // the locks that came from them are renewed in time, like all others
	} else if g.reserves == nil {
		g.reserves = reserves{}
	}
	for g.tickets.len > 0 && g.attempts < g.attemptSlots() {
		var k *ticket
		if !full {
			k = g.tickets.next()
		} else if k = g.reserves.admit(&g.tickets, g.batch(), g.booked); k == nil {
			return
		}
		g.attempts++
		k.admitted = true
		g.tickets.call(k)
	}
}

// shareOutage fails the attempts that wait, up to one that has more patience than the request that failed.
// Requests that were in flight together have seen the same silence, so only the first of them counts.
func (g *gate) shareOutage(l *core, v *tally, start time.Time, timeout time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.tickets.len == 0 || start.Before(g.lastOutage) {
		return
	}
	g.lastOutage = l.clock.Now()
	outage := verdict{outage: new(*v), since: start}
	for k := g.tickets.oldest(); k != nil && k.terms.timeout <= timeout; k = g.tickets.oldest() {
		k.verdict = outage
		g.tickets.call(k)
	}
}
