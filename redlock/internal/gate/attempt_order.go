package gate

// Which attempt passes the gate next? A call with the context of a holder is nested: its job keeps a lock
// for as long as it waits. So the deepest calls go first, and nested_reserves.go lets some pass when the
// gate is full.

import (
	"container/list"
	"context"
	"time"
)

// depthKey is the context key for the number of watches that a context comes from.
type depthKey struct{}

// Depth returns how many locks the caller with that context holds.
func Depth(ctx context.Context) int {
	depth, _ := ctx.Value(depthKey{}).(int)
	return depth
}

// Deeper returns the context for the holder of one more lock.
func Deeper(ctx context.Context) context.Context { return DeeperBy(ctx, 1) }

// DeeperBy returns the context for the holder of so many more locks.
func DeeperBy(ctx context.Context, locks int) context.Context {
	return context.WithValue(ctx, depthKey{}, Depth(ctx)+locks)
}

// A Ticket is an attempt that waits at a gate.
type Ticket struct {
	Depth        int
	TTL, Timeout time.Duration
	HadTurn      bool               // its last attempt passed the gate and found no room in the lanes, so it goes first
	Wake         context.CancelFunc // is called when it has a verdict

	arrival uint64
	place   *list.Element // nil: it waits no more
	verdict Verdict
}

// oldestTurn says which turn goes to the oldest ticket, so that nested calls can't shut out the others.
const oldestTurn = 4

// tickets are those that wait at a gate.
type tickets struct {
	byDepth []*list.List // of *Ticket, in the order of arrival. The last is not empty
	len     int
	arrived uint64
	turn    int
}

func (q *tickets) add(k *Ticket) {
	for len(q.byDepth) <= k.Depth {
		q.byDepth = append(q.byDepth, list.New())
	}
	q.len++
	if k.HadTurn {
		k.place = q.byDepth[k.Depth].PushFront(k)
		return
	}
	q.arrived++
	k.arrival, k.place = q.arrived, q.byDepth[k.Depth].PushBack(k)
}

func (q *tickets) remove(k *Ticket) {
	if k.place == nil {
		return
	}
	q.byDepth[k.Depth].Remove(k.place)
	k.place = nil
	q.len--
	for n := len(q.byDepth); n > 0 && q.byDepth[n-1].Len() == 0; n-- {
		q.byDepth = q.byDepth[:n-1]
	}
}

// call ends the wait of a ticket that has its verdict.
func (q *tickets) call(k *Ticket) {
	q.remove(k)
	k.Wake()
}

// first returns the oldest ticket of a depth, or nil.
func (q *tickets) first(depth int) *Ticket {
	if e := q.byDepth[depth].Front(); e != nil {
		return e.Value.(*Ticket)
	}
	return nil
}

// oldest returns the ticket that has waited longest, or nil.
func (q *tickets) oldest() (oldest *Ticket) {
	for depth := range q.byDepth {
		if k := q.first(depth); k != nil && (oldest == nil || k.arrival < oldest.arrival) {
			oldest = k
		}
	}
	return oldest
}

// takeTurn returns the ticket whose turn it is. One must be waiting.
func (q *tickets) takeTurn() *Ticket {
	if q.turn = (q.turn + 1) % oldestTurn; q.turn == 0 {
		return q.oldest()
	}
	return q.first(len(q.byDepth) - 1)
}
