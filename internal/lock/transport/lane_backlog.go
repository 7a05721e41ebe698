package transport

import (
	"container/heap"
	"slices"
	"time"

	"driftlock/internal/lock/lazymap"
	"driftlock/internal/lock/protocol"
)

// A backlog orders the requests of a lane when more wait than fit into one batch.
//
// Any single priority starves some caller, so three orders take turns. It ranks owners, not requests, so the
// requests of one owner are never reordered.
type backlog struct {
	rankings [orders]ranking
	owners   map[holding]*ownerQueue
	len      int    // requests
	extends  int    // of them
	arrived  uint64 // owners so far
	turn     int    // index in turns
}

// An order is one way to rank owners. Ties go by arrival.
type order int

const (
	byDeadline order = iota // extends of locks that are due, by their deadline; then releases; then the rest
	byChange                // releases, then acquires, then extends
	byArrival
	byDue  // gets no turn: it finds the extends whose locks have become due
	orders // how many there are
)

// turns gives the renewals two thirds of a batch, whatever else waits, and every request a share.
var turns = [...]order{byDeadline, byDeadline, byChange, byDeadline, byDeadline, byArrival}

// ranks are the place of a request in each order. The lowest goes first.
type ranks [orders]time.Duration

func (it *item) ranks() ranks {
	switch own := it.options != nil; { // a user's transport has one order, see Lane
	case !own && it.req.Op == protocol.OpAcquire:
		return ranks{forever, forever, forever, forever}
	case !own:
		return ranks{it.deadline(), it.deadline(), it.deadline(), forever}
	case it.req.Op == protocol.OpRelease:
		return ranks{byDeadline: forever - 1, byChange: 0, byDue: forever}
	case it.req.Op == protocol.OpAcquire:
		return ranks{byDeadline: forever, byChange: 1, byDue: forever}
	case it.options.Renewal != nil && it.options.Renewal.Early > 0:
		return ranks{byDeadline: forever, byChange: 2, byDue: it.since + it.options.Renewal.Early}
	}
	return ranks{byDeadline: it.deadline(), byChange: 2, byDue: forever}
}

// An ownerQueue has the requests of one owner, in order. It is never empty.
type ownerQueue struct {
	items   []item
	ranks   ranks // the lowest that any of its requests has had
	arrival uint64
	index   [orders]int // in each ranking
	first   [1]item     // items starts here, since most owners have only one
}

func (b *backlog) push(it *item) {
	b.len++
	if it.req.Op == protocol.OpExtend {
		b.extends++
	}
	if q := b.owners[holdingOf(it.req)]; q != nil {
		q.items = append(q.items, *it)
		for o, rank := range it.ranks() {
			q.ranks[o] = min(q.ranks[o], rank)
		}
		b.fix(q)
		return
	}
	b.arrived++
	q := &ownerQueue{first: [1]item{*it}, ranks: it.ranks(), arrival: b.arrived}
	q.items = q.first[:]
	lazymap.Put(&b.owners, holdingOf(it.req), q)
	for o := range orders {
		b.rankings[o].order = o
		heap.Push(&b.rankings[o], q)
	}
}

// promote ranks the early extends that are due by now by their deadlines.
func (b *backlog) promote(now time.Duration) {
	for b.len > 0 && b.rankings[byDue].owners[0].ranks[byDue] <= now {
		q := b.rankings[byDue].owners[0]
		for _, it := range q.items {
			if it.req.Op == protocol.OpExtend {
				q.ranks[byDeadline] = min(q.ranks[byDeadline], it.deadline())
			}
		}
		q.ranks[byDue] = forever
		b.fix(q)
	}
}

func (b *backlog) fix(q *ownerQueue) {
	for o := range orders {
		heap.Fix(&b.rankings[o], q.index[o])
	}
}

// pressed reports whether the first extend is of a lock that has only a third of its TTL left. Such extends don't take turns,
// so the shares of releases and acquires cost no lock that the node could have renewed.
func (b *backlog) pressed(now time.Duration) bool {
	if b.len == 0 {
		return false
	}
	q := b.rankings[byDeadline].owners[0]
	return q.items[0].options != nil && q.ranks[byDeadline]-now < q.items[0].req.TTL/3
}

// pop removes the request whose turn it is. The backlog must not be empty.
func (b *backlog) pop(now time.Duration) item {
	if b.pressed(now) {
		return b.remove(b.rankings[byDeadline].owners[0], 0)
	}
	first := b.rankings[turns[b.turn]].owners[0]
	b.turn = (b.turn + 1) % len(turns)
	return b.remove(first, 0)
}

func (b *backlog) remove(q *ownerQueue, i int) item {
	it := q.items[i]
	q.items = slices.Delete(q.items, i, i+1)
	if len(q.items) == 0 {
		for o := range orders {
			heap.Remove(&b.rankings[o], q.index[o])
		}
		delete(b.owners, holdingOf(it.req))
	}
	if it.req.Op == protocol.OpExtend {
		b.extends--
	}
	b.len--
	if b.len == 0 {
		*b = backlog{} // a map does not shrink
	}
	return it
}

// queues returns those of all owners, in an order that does not depend on a map's.
func (b *backlog) queues() []*ownerQueue { return slices.Clone(b.rankings[byArrival].owners) }

// deleteFunc removes the requests for which del returns true.
func (b *backlog) deleteFunc(del func(item) bool) {
	for _, q := range b.queues() {
		for i := len(q.items) - 1; i >= 0; i-- {
			if del(q.items[i]) {
				b.remove(q, i)
			}
		}
	}
}

// A ranking is a heap with the first owner of one order on top.
type ranking struct {
	order  order
	owners []*ownerQueue
}

func (r *ranking) Len() int { return len(r.owners) }

func (r *ranking) Less(i, j int) bool {
	a, b := r.owners[i], r.owners[j]
	if a.ranks[r.order] != b.ranks[r.order] {
		return a.ranks[r.order] < b.ranks[r.order]
	}
	return r.order != byDue && a.arrival < b.arrival // there ties don't matter, and most owners tie
}

func (r *ranking) Swap(i, j int) {
	r.owners[i], r.owners[j] = r.owners[j], r.owners[i]
	r.owners[i].index[r.order], r.owners[j].index[r.order] = i, j
}

func (r *ranking) Push(x any) {
	q := x.(*ownerQueue)
	q.index[r.order] = len(r.owners)
	r.owners = append(r.owners, q)
}

func (r *ranking) Pop() any {
	last := len(r.owners) - 1
	q := r.owners[last]
	r.owners = slices.Delete(r.owners, last, last+1)
	return q
}
