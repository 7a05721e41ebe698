package redlock

import (
	"cmp"
	"container/heap"
	"slices"
	"time"
)

// A backlog orders the requests of a lane when more wait than fit into one batch.
//
// It ranks owners, not requests, so the requests of one owner are never reordered. Owners that extend
// or release come first, earliest deadline first: a lock with a short TTL does not wait behind
// thousands with a long one. Owners that only acquire follow in the order of arrival.
type backlog struct {
	ranking ranking
	owners  map[holding]*ownerQueue
	len     int    // requests
	arrived uint64 // owners so far
}

// An ownerQueue has the requests of one owner, in order. It is never empty.
type ownerQueue struct {
	items    []item
	deadline time.Duration // the earliest among its extends and releases; forever if there was none
	arrival  uint64
	index    int // in the ranking
}

func (b *backlog) push(now time.Duration, it item) {
	q := b.owners[it.req.holding()]
	if q == nil {
		b.arrived++
		q = &ownerQueue{deadline: forever, arrival: b.arrived}
		put(&b.owners, it.req.holding(), q)
		heap.Push(&b.ranking, q)
	}
	q.items = append(q.items, it)
	b.len++
	if it.req.Op != OpAcquire {
		// A renewal starts with about two thirds of the TTL left.
		q.deadline = min(q.deadline, now+it.req.TTL/2)
		heap.Fix(&b.ranking, q.index)
	}
}

// pop removes the most urgent request. The backlog must not be empty.
func (b *backlog) pop() item { return b.remove(b.ranking[0], 0) }

// recall removes the acquire of an owner, if it is here.
func (b *backlog) recall(h holding) (it item, ok bool) {
	q := b.owners[h]
	if q == nil || !q.items[0].isAttempt() {
		return item{}, false
	}
	return b.remove(q, 0), true
}

func (b *backlog) remove(q *ownerQueue, i int) item {
	it := q.items[i]
	q.items = slices.Delete(q.items, i, i+1)
	if len(q.items) == 0 {
		heap.Remove(&b.ranking, q.index)
		delete(b.owners, it.req.holding())
	}
	b.len--
	if b.len == 0 {
		*b = backlog{} // a map does not shrink
	}
	return it
}

// deleteFunc removes the requests for which del returns true.
func (b *backlog) deleteFunc(del func(item) bool) {
	for _, q := range slices.Clone(b.ranking) {
		for i := len(q.items) - 1; i >= 0; i-- {
			if del(q.items[i]) {
				b.remove(q, i)
			}
		}
	}
}

// A ranking is a heap with the most urgent owner on top.
type ranking []*ownerQueue

func (r ranking) Len() int { return len(r) }

func (r ranking) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(r[i].deadline, r[j].deadline), cmp.Compare(r[i].arrival, r[j].arrival)) < 0
}

func (r ranking) Swap(i, j int) {
	r[i], r[j] = r[j], r[i]
	r[i].index, r[j].index = i, j
}

func (r *ranking) Push(x any) {
	q := x.(*ownerQueue)
	q.index = len(*r)
	*r = append(*r, q)
}

func (r *ranking) Pop() any {
	last := len(*r) - 1
	q := (*r)[last]
	*r = slices.Delete(*r, last, last+1)
	return q
}

// put stores a value in a map that may be nil.
func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}
