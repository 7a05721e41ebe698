package gate

// Which renewal passes the gate next? The one with the earliest deadline, unless it can't be back in time.
// Beyond capacity, the earliest would always leave just too late, and every lock would be lost.

import (
	"container/heap"
	"slices"
	"sort"
	"time"
)

type renewal struct {
	watch    Watch
	deadline time.Time
}

// leadMemory is after how many renewals in each slot the lead has fallen to about a third.
const leadMemory = 3

// renewals are those that wait at a gate.
type renewals struct {
	hopeful  renewalHeap
	hopeless []renewal // have less left than the lead; the latest deadline is last

	// lead is how long before its deadline a renewal must start. It is 0 until one has come too late, and again
	// when none waits. A lane knows only its round trips, and this also covers the waits for a processor.
	lead time.Duration
}

func (q *renewals) len() int       { return len(q.hopeful) + len(q.hopeless) }
func (q *renewals) add(r renewal)  { heap.Push(&q.hopeful, r) }
func (q *renewals) first() renewal { return q.hopeful[0] }
func (q *renewals) take() renewal  { return heap.Pop(&q.hopeful).(renewal) }

// hasBefore reports whether a renewal with an earlier deadline would pass next.
func (q *renewals) hasBefore(deadline time.Time) bool {
	return len(q.hopeful) > 0 && q.first().deadline.Before(deadline)
}

// learn adjusts the lead to the result of a renewal that has just ended.
func (q *renewals) learn(done turn, result Result, now time.Time, slots int) {
	switch {
	case result == TooLate && !done.began.IsZero():
		had := max(now.Sub(done.began), done.deadline.Sub(done.began))
		q.lead = max(q.lead, had+had/2)
	case result == Outage: // no lead would have helped
		q.lead = 0
	default:
		q.lead -= q.lead / time.Duration(leadMemory*slots)
	}
}

// arrange makes first the earliest renewal that has the lead, or else the latest. It reports whether any waits.
// None is dropped: the lead may be too long, as after a pause, or an Extend may have moved the deadline.
func (q *renewals) arrange(now time.Time) bool {
	horizon := now.Add(q.lead)
	for len(q.hopeful) > 0 && q.first().deadline.Before(horizon) {
		q.setAside(q.take())
	}
	for n := len(q.hopeless); n > 0 && (len(q.hopeful) == 0 || !q.hopeless[n-1].deadline.Before(horizon)); n-- {
		q.add(q.hopeless[n-1])
		q.hopeless = slices.Delete(q.hopeless, n-1, n)
	}
	return len(q.hopeful) > 0
}

// setAside adds r to the hopeless. Most come in order, but a retry or a short TTL may have an earlier deadline.
func (q *renewals) setAside(r renewal) {
	i := sort.Search(len(q.hopeless), func(i int) bool { return q.hopeless[i].deadline.After(r.deadline) })
	q.hopeless = slices.Insert(q.hopeless, i, r)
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
