// Package queue keeps the events of a run in the order in which they will happen.
package queue

import "sort"

// An Event is something that will happen. What A and B mean depends on the kind of event.
//
// Events of the same instant happen in the order of kind, client and node, and only then in that of Push.
// So it makes no difference which of two goroutines is faster.
type Event struct {
	At    int64  // true time in nanoseconds
	order uint64 // 8 bits for the kind, 8 for the client, 8 for the node, 40 for the number of the Push
	A     int32
	B     uint32
}

// An Event has only four fields, because Go keeps no larger struct in registers. With more, the simulator was 5 % slower.

// Kind returns the kind of event.
func (e Event) Kind() uint8 { return uint8(e.order >> 56) }

// Client returns the number of the client, or 255 if it was negative.
func (e Event) Client() int { return int(e.order >> 48 & 255) }

// Node returns the number of the node, or 255 if it was negative.
func (e Event) Node() int { return int(e.order >> 40 & 255) }

// before reports whether e happens before o.
func (e Event) before(o Event) bool { return e.At < o.At || e.At == o.At && e.order < o.order }

// A Queue is a sorted list, which is fast because few events wait at a time. The zero Queue is empty.
type Queue struct {
	events []Event // the first one to happen is the last
	pushes uint64
}

// Len returns the number of events.
func (q *Queue) Len() int { return len(q.events) }

// Reset removes all events.
func (q *Queue) Reset() { q.events, q.pushes = q.events[:0], 0 }

// shortQueue is the length up to which a linear search is the fastest.
const shortQueue = 64

// Push adds an event.
func (q *Queue) Push(at int64, kind uint8, client, node int, a int32, b uint32) {
	q.pushes++
	e := Event{at, uint64(kind)<<56 | uint64(uint8(client))<<48 | uint64(uint8(node))<<40 | q.pushes, a, b}
	q.events = append(q.events, e)
	i := len(q.events) - 1
	if i > shortQueue { // as when many timeouts wait
		place := sort.Search(i, func(n int) bool { return q.events[n].before(e) })
		copy(q.events[place+1:], q.events[place:])
		i = place
	}
	for ; i > 0 && q.events[i-1].before(e); i-- {
		q.events[i] = q.events[i-1]
	}
	q.events[i] = e
}

// First returns the event that will happen first. The queue must not be empty.
func (q *Queue) First() Event { return q.events[len(q.events)-1] }

// Pop removes the first event and returns it. The queue must not be empty.
func (q *Queue) Pop() Event {
	e := q.First()
	q.events = q.events[:len(q.events)-1]
	return e
}

// An Alarm lets code have a single event in a queue for all its timeouts. Most timeouts are moved before
// they pass, so the event may come too early. Then the code sets the alarm again.
type Alarm struct {
	at  int64
	set bool
}

// Set reports whether an event must be pushed for that time, because none comes earlier.
func (a *Alarm) Set(at int64) bool {
	if a.set && a.at <= at {
		return false
	}
	a.at, a.set = at, true
	return true
}

// Rings reports whether the event that has come is that of the alarm, and switches the alarm off. An event
// that an earlier one has replaced does not count.
func (a *Alarm) Rings(now int64) bool {
	if !a.set || a.at > now {
		return false
	}
	a.set = false
	return true
}
