// Package waitlist decides which call asks next for a key that another client holds.
//
// The calls of one lock that wait for the same key stand in line, and only the first asks the nodes. Between two
// attempts it backs off, but wakes when a node reports that the key was released. That is only a hint: if it is
// wrong, late or lost, the call waits for a shorter or longer time, and nothing else changes.
package waitlist

import (
	"container/list"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"driftlock/clock"

	"github.com/jonboulle/clockwork"
)

// linger is how long a line listens for releases once it is empty. Another call will probably come again soon.
const linger = time.Second

// A Listener is a redlock.Listener.
type Listener interface {
	Listen(key string, released func()) (stop func())
}

// A List has the lines of a lock, one for each key that a call waits for.
type List struct {
	Clock        clockwork.Clock
	Listener     Listener // nil: releases of other processes are not reported
	MaxListening int      // how many lines may listen at a time

	mu        sync.Mutex // guards the rest, and all lines
	lines     map[string]*line
	listening int
	closed    bool
}

type line struct {
	owner   *List
	key     string
	waiters list.List       // of *Waiter; the first asks the nodes
	askNow  bool            // the first call asks without a backoff, because the key may be free
	outage  bool            // the last to ask found one, so all may ask
	stop    func()          // stops listening; nil: the line does not listen
	idle    clockwork.Timer // stops listening when no call has come for a while
}

// A Waiter is a call that stands in line. A nil Waiter is one that does not.
type Waiter struct {
	line   *line
	place  *list.Element
	parked bool               // it waits for its turn, and not for the end of a backoff
	wake   context.CancelFunc // ends its wait; nil: it has not waited yet
}

// Join puts a call at the end of the line for key. A call that has not asked the nodes yet need not
// wait if the line is empty: then Join returns nil. Refused means that the call has asked, and that
// another client had the key.
func (q *List) Join(key string, refused bool) *Waiter {
	q.mu.Lock()
	defer q.mu.Unlock()
	l := q.lines[key]
	if !refused && (l == nil || l.waiters.Len() == 0) {
		return nil
	}
	if l == nil {
		l = &line{owner: q, key: key}
		if q.lines == nil {
			q.lines = map[string]*line{}
		}
		q.lines[key] = l
	}
	w := &Waiter{line: l}
	w.place = l.waiters.PushBack(w)
	return w
}

// HasWaiters reports whether a call stands in line for key.
func (q *List) HasWaiters(key string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	l := q.lines[key]
	return l != nil && l.waiters.Len() > 0
}

// TakeTurn reports whether it is the turn of this call to ask the nodes. That uses up the line's wake-up.
func (w *Waiter) TakeTurn() bool {
	if w == nil {
		return true
	}
	l := w.line
	l.owner.mu.Lock()
	defer l.owner.mu.Unlock()
	if l.first() != w && !l.outage {
		return false
	}
	l.askNow = false
	return true
}

// NoteOutage notes whether an attempt of the call has found an outage. Then all calls may ask the
// nodes, so it wakes them. Otherwise the last one would wait for minutes before it noticed.
func (w *Waiter) NoteOutage(outage bool) {
	if w == nil {
		return
	}
	w.line.owner.mu.Lock()
	defer w.line.owner.mu.Unlock()
	if outage && !w.line.outage {
		w.line.wakeAll()
	}
	w.line.outage = outage
}

// AwaitTurn waits until the call is the first in line, so that a long line costs no processor time.
func (w *Waiter) AwaitTurn(ctx context.Context) {
	l, q := w.line, w.line.owner
	q.mu.Lock()
	if l.first() == w || l.outage || q.closed {
		q.mu.Unlock()
		return
	}
	ctx, wake := context.WithCancel(ctx)
	defer wake()
	w.wake, w.parked = wake, true
	q.mu.Unlock()
	clock.Sleep(ctx, q.Clock, time.Minute) // the lock blocks only through its clock
}

// first returns the call whose turn it is. The line must not be empty.
func (l *line) first() *Waiter { return l.waiters.Front().Value.(*Waiter) }

// BackOff waits for d. The first in line also wakes when the key is released.
func (w *Waiter) BackOff(ctx context.Context, d time.Duration) {
	l, q := w.line, w.line.owner
	ctx, wake := context.WithCancel(ctx)
	defer wake()
	q.mu.Lock()
	w.wake, w.parked = wake, false
	now := q.closed || l.askNow && l.first() == w
	if q.Listener != nil && !q.closed && l.stop == nil && q.listening < q.MaxListening {
		q.listening++
		l.stop = q.Listener.Listen(l.key, func() { q.NoteRelease(l.key) })
	}
	q.mu.Unlock()
	if !now {
		clock.Sleep(ctx, q.Clock, d)
	}
}

// NoteRelease wakes the first call that waits for key.
func (q *List) NoteRelease(key string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if l := q.lines[key]; l != nil && l.waiters.Len() > 0 {
		l.wakeFirst()
	}
}

// wakeFirst lets the first call ask the nodes now. The caller holds the mutex.
func (l *line) wakeFirst() {
	l.askNow = true
	if wake := l.first().wake; wake != nil {
		wake()
	}
}

// Leave takes the call out of the line. If it got nothing, the next one asks, because a release may
// have woken only this call. An empty line goes too, but one that listens stays for a while.
func (w *Waiter) Leave(acquired bool) {
	if w == nil {
		return
	}
	l, q := w.line, w.line.owner
	q.mu.Lock()
	defer q.mu.Unlock()
	first := l.first() == w
	l.waiters.Remove(w.place)
	switch {
	case l.waiters.Len() > 0:
		if first && !acquired {
			l.wakeFirst()
		} else if next := l.first(); next.parked {
			next.wake() // its backoff begins
		}
	case l.stop == nil:
		delete(q.lines, l.key)
	case l.idle != nil:
		l.idle.Reset(linger)
	default:
		l.idle = q.Clock.AfterFunc(linger, func() {
			q.mu.Lock()
			defer q.mu.Unlock()
			if l.waiters.Len() == 0 && q.lines[l.key] == l {
				l.stopListening()
				delete(q.lines, l.key)
			}
		})
	}
}

// stopListening ends the listening. The caller holds the mutex.
func (l *line) stopListening() {
	if l.stop != nil {
		l.stop()
		l.stop = nil
		l.owner.listening--
	}
}

// Close wakes all calls, which then find that the lock is closed.
func (q *List) Close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	for _, key := range slices.Sorted(maps.Keys(q.lines)) {
		l := q.lines[key]
		l.stopListening()
		l.wakeAll()
	}
}

// wakeAll ends the waits of all calls. The caller holds the mutex.
func (l *line) wakeAll() {
	for e := l.waiters.Front(); e != nil; e = e.Next() {
		if w := e.Value.(*Waiter); w.wake != nil {
			w.wake()
		}
	}
}
