package redlock

// The methods of a lock, and how it asks its nodes.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"driftlock/internal/lock/broadcast"

	"github.com/jonboulle/clockwork"
)

// A Locker acquires, extends and releases locks. Lock and DistributedLock are Lockers. All
// methods are safe for concurrent use, even with the same token.
//
// A key may be any text except the empty one. A TTL is cut to whole milliseconds. It is
// ErrBadArgument if the TTL is longer than a year, or so short that the drift factor and
// buffer leave nothing of it. After Close every method returns ErrClosed.
type Locker interface {
	// Acquire tries until it holds the lock on key, ctx ends or the retry policy
	// gives up. By default it waits for as long as somebody else holds the lock,
	// but gives up soon in an outage (WithOutageBudget).
	//
	// If it gave up, the error is ErrLockAlreadyHeld, ErrNoQuorum, ErrOverloaded or
	// ErrValidityExpired. If ctx ended, it is the cause of ctx, joined with the
	// error of the last attempt. After an error the caller holds nothing. To make sure of
	// that, Acquire may return up to a node timeout after ctx has ended.
	Acquire(ctx context.Context, key string, ttl time.Duration) (Token, error)

	// TryAcquire is Acquire with a single attempt.
	TryAcquire(ctx context.Context, key string, ttl time.Duration) (Token, error)

	// Extend holds the lock for ttl from now, as Acquire would. It never moves the
	// deadline to an earlier time. It tries as often as the retry policy says, but
	// not after the deadline. If a quorum answers only late, and not the one further
	// attempt that Extend then makes, ttl counts from the start of the call.
	//
	// The lock is lost if the error is ErrLockExpired (the deadline has passed) or
	// ErrLockNotHeld (the token was released, or so many nodes lost the key that
	// somebody else could have it). After any other error the old deadline stands.
	//
	// The token may be from another lock over the same servers, in any order. Then the
	// larger of the two quorums must agree. A lock with fewer servers than that, such as
	// one Lock of a DistributedLock, returns ErrBadArgument.
	Extend(ctx context.Context, key string, token Token, ttl time.Duration) error

	// TryExtend is Extend with a single attempt.
	TryExtend(ctx context.Context, key string, token Token, ttl time.Duration) error

	// AcquireOrExtend extends token. If the lock is lost, or token is the zero
	// Token, it acquires the lock again, and returns true for again: somebody else
	// may have held the lock in between. After an error t is token, which may still be valid.
	AcquireOrExtend(ctx context.Context, key string, token Token, ttl time.Duration) (t Token, again bool, err error)

	// Release ends the validity of token at once and deletes its keys on all nodes.
	// It returns
	//
	//	nil                if the lock was held until now
	//	ErrLockExpired     if the deadline had passed before
	//	ErrLockNotHeld     if too many nodes did not have the key any more
	//	ErrReleaseUnknown  if too few nodes answered, or the token was released before
	//
	// It waits for the nodes even if ctx has ended, but then for at most one more node
	// timeout. Nodes that have not answered are asked again later.
	Release(ctx context.Context, key string, token Token) error
}

// A DistributedLock locks keys over N independent nodes.
type DistributedLock struct{ front }

// A Lock locks keys over one node.
type Lock struct {
	front
	node Node
}

// Over returns a lock over a transport of your own, such as a simulator's. Close closes the
// transport. If it has a method NodeName(i int) string, errors name the nodes.
func Over(t Transport, opts ...Option) (*DistributedLock, error) {
	l := new(DistributedLock)
	n := 0
	if t != nil {
		n = t.Len()
	}
	if err := errors.Join(l.apply(opts), checkLen(n)); err != nil {
		return nil, err
	}
	l.use(t)
	return l, nil
}

// core is the lock itself: sequential code over a transport and a clock, which therefore
// runs in a simulator as it is.
type core struct {
	config
	transport  Transport
	n, q       int   // how many nodes there are, and how many make a quorum
	bad        error // what every call returns
	closed     atomic.Bool
	fence      atomic.Uint64 // the highest fencing token that it has seen of any key
	queue      queue
	own        ownTransport // transport, if it is one
	waiters    atomic.Int64 // calls that are acquiring
	backfills  atomic.Int64 // in flight
	gate       gate
	shardGates sync.Map // a *gate for each result of shardsOf

	// For Close.
	dependents dependents
	attempts   atomic.Int64                       // in flight
	drained    atomic.Pointer[context.CancelFunc] // called when none is left
}

type ownTransport = broadcast.Transport[Request, Reply]

func (l *core) use(t Transport) {
	if real, ok := t.(*transport); ok {
		l.gate.workers = real.mainWorkers()
		t = real.reporting(func(ctx context.Context, r *Request, failed Reply) {
			l.nodeFailed(ctx, r.Key, l.nodeError(r.Op, &failed))
		})
	}
	l.transport, l.n, l.q = t, t.Len(), quorum(t.Len())
	l.own, _ = t.(ownTransport)
	l.queue.clock, l.queue.transport, l.queue.maxListening = l.clock, t, l.maxSubscriptions
}

func checkLen(n int) error {
	if n < 1 || n > maxNodes {
		return badArgument("%d nodes: a lock has 1 to %d", n, maxNodes)
	}
	return nil
}

// Err returns the error of the constructor; nil if there was none.
func (l *core) Err() error {
	if l.bad == nil && l.transport == nil {
		return badArgument("use a constructor, such as NewDistributedLock, to make a lock")
	}
	return l.bad
}

// Clock returns the clock of the lock: that of WithClock or the default.
func (l *core) Clock() clockwork.Clock { return l.clock }

// check validates the arguments that all calls have.
func (l *core) check(ctx context.Context, key string) error {
	switch {
	case l.Err() != nil:
		return l.Err()
	case ctx == nil:
		return badArgument("the context is nil")
	case key == "":
		return badArgument("the key is empty")
	}
	return nil
}

// An inquiry is a request about a lease, and the count of its replies.
type inquiry struct {
	tally
	ctx   context.Context
	key   string
	lease *lease
}

// ask sends a request about s to all nodes, and counts their replies until they decide it.
func (l *core) ask(ctx context.Context, s *lease, req *Request, timeout time.Duration, r *broadcast.Renewal) *tally {
	options := broadcast.Options{QueueLimit: queueLimit(req.Op, req.TTL, timeout), Coverage: l.coverageOf(s), Renewal: r}
	if req.Op == OpRelease { // the process may exit next, and could not send it any more
		options.Caller, ctx = ctx, context.WithoutCancel(ctx)
		options.Probation = l.probationOf(s)
	}
	q := &inquiry{tally{op: req.Op, lock: l, quorum: l.q, spare: l.n - l.q}, ctx, req.Key, s}
	l.broadcast(ctx, req, timeout, &options)(q.hear) // a range loop would move each of its variables to the heap
	return &q.tally
}

// hear counts a reply, and reports whether more are needed.
func (q *inquiry) hear(r Reply) (more bool) {
	l := q.lock
	q.quorum, q.spare = l.quorumFor(q.op, q.lease) // a backfill may have changed it
	if r.Status == Done && l.probationOf(q.lease)>>uint(r.Node)&1 == 1 {
		r.Status = Gone
	}
	if e := q.count(&r); e != nil && blamesNode(r.Err) {
		if cancelled := broadcast.Ended(q.ctx) && errors.Is(r.Err, context.Cause(q.ctx)); !cancelled {
			l.nodeFailed(q.ctx, q.key, e)
		}
	}
	return !q.decided()
}

func (l *core) broadcast(
	ctx context.Context, req *Request, timeout time.Duration, o *broadcast.Options,
) iter.Seq[Reply] {
	if l.own != nil {
		return l.own.BroadcastWith(ctx, *req, timeout, *o)
	}
	return l.transport.Broadcast(ctx, *req, timeout)
}

// queueLimit returns how long a request may wait in a lane. That time counts against the validity, and a
// new lock must have enough of it left to be renewed under the same load.
func queueLimit(op Op, ttl, timeout time.Duration) time.Duration {
	if op == OpAcquire {
		return max(timeout, ttl/4)
	}
	return max(timeout, ttl)
}

func (l *core) nodeFailed(ctx context.Context, key string, e *NodeError) {
	l.observe(ctx, Event{Kind: NodeFailed, Key: key, Node: e.Node, Err: e})
}

func (l *core) nodeError(op Op, r *Reply) *NodeError {
	name := fmt.Sprint("node ", r.Node)
	if t, ok := l.transport.(broadcast.Namer); ok {
		name = t.NodeName(r.Node)
	}
	return &NodeError{Node: r.Node, Name: name, Op: op, Err: cmp.Or(r.Err, ErrNoAnswer)}
}
