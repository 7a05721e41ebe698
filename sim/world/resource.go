package world

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// A Resource is something that a lock protects. In a test, a fake of your own uses it:
//
//	func (l ledger) Book(ctx context.Context) error { return l.p.Resource("ledger").Write(ctx) }
//
// A client that writes without the lock while another client has it violates an invariant
// (stale-write), and so does one that writes after a later holder has. If a client has several locks, any
// of them may protect the resource. For a lock other than [Process.Lock], the test must say who holds it:
// with simtest.LockKeys, [Process.Critical] or [Process.Holds].
//
// A resource that the scenario declares is reached over the network, so writes take time and may get
// lost.
type Resource struct {
	p    *Process
	n    int // among the scenario's resources; -1: the scenario does not declare it
	name string
}

// Resource returns the resource of that name, the same for all clients.
func (p *Process) Resource(name string) *Resource {
	is := func(r scenario.ResourceConfig) bool { return r.Name == name }
	return &Resource{p, slices.IndexFunc(p.w.Scenario.Resources, is), name}
}

// ErrStale means that a resource refused a write without a fencing token, or with an old one.
var ErrStale = errors.New("sim: the resource refused a stale write")

// Write writes without a fencing token. It returns nil if the resource accepted that, and otherwise
// ErrStale, redlock.ErrNoAnswer or the cause of ctx. If ctx ends, the write may still arrive.
func (r *Resource) Write(ctx context.Context) error { return r.WriteFenced(ctx, 0) }

// WriteFenced writes with a fencing token, see redlock.Token.Fence; 0 is none. The resource refuses a token
// below the highest that it has seen.
func (r *Resource) WriteFenced(ctx context.Context, fence uint64) error {
	if err := r.approach(ctx); err != nil {
		return err
	}
	if r.n < 0 {
		return r.use(fence)
	}
	p := r.p
	answered, answer := context.WithCancelCause(ctx)
	defer answer(nil)
	p.w.driver.Enter(p, history.Wrote, r.name)
	p.client.Write(r.n, fence, int16(p.n), func(s redlock.Status) {
		why := errAccepted
		if s != redlock.Done {
			why = ErrStale
		}
		answer(why)
	})
	switch err := p.w.driver.Wait(answered, p, time.Duration(p.w.Scenario.Lock.GiveUp)); err {
	case nil:
		return redlock.ErrNoAnswer
	case errAccepted:
		return nil
	default:
		return err
	}
}

// errAccepted ends the context of the code that waits for a resource.
var errAccepted = errors.New("sim: the resource has accepted the write")

// slowWrite is how long a write takes in a test with simtest.ForCorrectness, on the client's clock.
const slowWrite = 10 * time.Millisecond

// approach is the time from the call until the write leaves the client, or reaches a resource that the
// scenario does not declare.
func (r *Resource) approach(ctx context.Context) error {
	p := r.p
	if tell := p.w.rules.OnLateWrite; tell != nil && p.ctx.Err() != nil {
		tell()
	}
	if r.n >= 0 && !p.w.rules.Correctness {
		return nil
	}
	// In this microsecond, code that was paused can learn that its context has ended.
	if err := clock.Sleep(ctx, p.Clock(), time.Microsecond); err != nil || !p.w.rules.Correctness {
		return err
	}
	// That was the last check. Like a real client library, the write goes on whatever becomes of ctx.
	p.note(history.Event{Kind: history.Writing}, "", "", r.name)
	return p.w.driver.Wait(context.Background(), p, slowWrite)
}

// use writes to a resource that the scenario does not declare.
func (r *Resource) use(fence uint64) (err error) {
	p := r.p
	highest := p.Shared("resource "+r.name, func() any { return new(atomic.Uint64) }).(*atomic.Uint64)
	e := history.Event{Kind: history.Used, Status: redlock.Done, Value: int64(fence)}
	p.w.driver.Enter(p, history.Used, "")
	if fence >= highest.Load() {
		highest.Store(fence)
	} else if fence > 0 {
		e.Status, err = redlock.Others, ErrStale
	}
	p.w.Record(p, e, "", "", r.name)
	return err
}
