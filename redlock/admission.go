package redlock

import (
	"context"
	"errors"
	"time"

	"driftlock/clock"
	"driftlock/internal/lock/broadcast"
	"driftlock/internal/lock/transport"
	"driftlock/redlock/internal/gate"
)

// How an attempt to acquire waits for capacity. Package gate decides when it may start.

// gateOf returns the gate for a key. Each shard of a cluster has its own, or one that hangs would take
// all slots.
func (l *core) gateOf(key string) *gate.Gate {
	if t, ok := l.transport.(*transport.Transport); ok {
		if shards := t.ShardsOf(key); shards != "" {
			g, ok := l.shardGates.Load(shards)
			if !ok {
				g, _ = l.shardGates.LoadOrStore(shards, &gate.Gate{Lanes: t.LanesOf(key)})
			}
			return g.(*gate.Gate)
		}
	}
	return &l.gate
}

// gatedAttempt makes an attempt when it has a slot, for which it waits up to t.maxWait.
func (l *core) gatedAttempt(ctx context.Context, key string, t *terms) (*tokenState, time.Time, *failure) {
	g := l.gateOf(key)
	if slot, ok := g.TryEnter(); ok {
		return l.attempt(ctx, key, t, slot)
	}
	v := l.awaitSlot(ctx, g, key, t)
	if v.Admitted() {
		return l.attempt(ctx, key, t, v.Slot)
	}
	if other, ok := errors.AsType[*failure](v.Outage); ok {
		f := *other
		f.key, f.note = key, "not sent, because an attempt before it failed"
		return nil, v.Since, &f
	}
	if l.closed.Load() {
		return nil, l.began(), &failure{op: OpAcquire.String(), key: key, class: ErrClosed}
	}
	return nil, l.began(), errAtGate(key)
}

// leaveAfterFailure gives up the slot of an attempt before its release, which also waits for a slow minority. If the
// nodes did not answer, the attempts that wait at the gate fail too, instead of each waiting for its own timeout.
func (l *core) leaveAfterFailure(
	ctx context.Context, slot *gate.Slot, answers *tally, start time.Time, timeout time.Duration,
) {
	if answers.unreachable() && !broadcast.Ended(ctx) {
		slot.ShareOutage(l.clock, &failure{op: OpAcquire.String(), class: ErrNoQuorum, tally: *answers}, start, timeout)
	}
	slot.Leave(nil)
}

func errAtGate(key string) *failure {
	f := &failure{op: OpAcquire.String(), key: key, class: ErrOverloaded}
	f.note = "it waited behind renewals and other attempts"
	return f
}

// awaitSlot sleeps without a helper. Any number of goroutines may wait here, and a few more frames would double
// their stacks.
func (l *core) awaitSlot(ctx context.Context, g *gate.Gate, key string, t *terms) *gate.Verdict {
	waiting, wake := context.WithCancel(ctx)
	defer wake()
	id, open := l.dependents.add(wake)
	if !open {
		return new(gate.Verdict)
	}
	defer l.dependents.remove(id)

	k := &gate.Ticket{Depth: gate.Depth(ctx), TTL: l.pace(t.TTL), Timeout: t.timeout, HadTurn: t.hadTurn, Wake: wake}
	g.Join(k)
	left := t.maxWait
	if len(l.observers) > 0 && t.timeout < left {
		began := l.began()
		if clock.Sleep(waiting, l.clock, t.timeout); broadcast.Ended(waiting) {
			return g.Withdraw(k)
		}
		l.reportDelay(ctx, key, g, k, began)
		left -= t.timeout
	}
	clock.Sleep(waiting, l.clock, left)
	return g.Withdraw(k)
}

// reportDelay tells the observers that k waits. If one panics, no attempt will use the slot of k.
func (l *core) reportDelay(ctx context.Context, key string, g *gate.Gate, k *gate.Ticket, began time.Time) {
	panicked := true
	defer func() {
		if panicked {
			g.Withdraw(k).Slot.Leave(nil)
		}
	}()
	l.report(ctx, began, Event{Kind: Delayed, Key: key, Err: errAtGate(key)})
	panicked = false
}
