package redlock

// Which attempt passes the gate next? A call with the context of a holder is nested: its job keeps a lock
// for as long as it waits. So the deepest calls go first, and reserves.go lets some pass when the
// gate is full.

import (
	"container/list"
	"context"
	"time"
)

// depthKey is the context key for the number of watches that a context comes from.
type depthKey struct{}

func depthOf(ctx context.Context) int {
	depth, _ := ctx.Value(depthKey{}).(int)
	return depth
}

// deeper returns the context for the holder of one more lock.
func deeper(ctx context.Context) context.Context {
	return context.WithValue(ctx, depthKey{}, depthOf(ctx)+1)
}

// A ticket is an attempt that waits at a gate.
type ticket struct {
	depth   int
	terms   terms
	wake    context.CancelFunc
	arrival uint64
	place   *list.Element // nil: it waits no more
	verdict
}

// A verdict is how the wait of a ticket has ended. It is zero if the ticket gave up.
type verdict struct {
	admitted bool
	claim    *claim    // if a reserve has admitted it
	outage   *tally    // or else: what another attempt has found
	since    time.Time // when that one started
}

// oldestTurn says which turn goes to the oldest ticket, so that nested calls can't shut out the others.
const oldestTurn = 4

// tickets are those that wait at a gate.
type tickets struct {
	byDepth []*list.List // of *ticket, in the order of arrival. The last is not empty
	len     int
	arrived uint64
	turn    int
}

func (q *tickets) add(k *ticket) {
	for len(q.byDepth) <= k.depth {
		q.byDepth = append(q.byDepth, list.New())
	}
	q.len++
	q.arrived++
	k.arrival, k.place = q.arrived, q.byDepth[k.depth].PushBack(k)
}

func (q *tickets) remove(k *ticket) {
	if k.place == nil {
		return
	}
	q.byDepth[k.depth].Remove(k.place)
	k.place = nil
	q.len--
	for n := len(q.byDepth); n > 0 && q.byDepth[n-1].Len() == 0; n-- {
		q.byDepth = q.byDepth[:n-1]
	}
}

// call ends the wait of a ticket that has its verdict.
func (q *tickets) call(k *ticket) {
	q.remove(k)
	k.wake()
}

// first returns the oldest ticket of a depth, or nil.
func (q *tickets) first(depth int) *ticket {
	if e := q.byDepth[depth].Front(); e != nil {
		return e.Value.(*ticket)
	}
	return nil
}

// oldest returns the ticket that has waited longest, or nil.
func (q *tickets) oldest() (oldest *ticket) {
	for depth := range q.byDepth {
		if k := q.first(depth); k != nil && (oldest == nil || k.arrival < oldest.arrival) {
			oldest = k
		}
	}
	return oldest
}

// next returns the ticket whose turn it is. One must be waiting.
func (q *tickets) next() *ticket {
	if q.turn = (q.turn + 1) % oldestTurn; q.turn == 0 {
		return q.oldest()
	}
	return q.first(len(q.byDepth) - 1)
}
