package redlock

// Who asks next for a key that somebody else holds? The calls of one lock that wait for the same
// key stand in line, and only the first asks the nodes. Between two attempts it pauses, but wakes
// when a node reports that the key was released. That is only a hint: if it is wrong, late or lost,
// the call waits for a shorter or longer time, and nothing else changes.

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

// linger is how long a line listens for releases when nobody stands in it any more.
// Somebody will probably come again soon.
const linger = time.Second

const defaultMaxSubscriptions = 16

// WithMaxSubscriptions sets for how many keys at a time the lock listens for releases while calls wait
// for them. The default is 16. Each subscription has its own connection to each Redis server, which
// go-redis does not count against PoolSize or MaxActiveConns. Waiters for further keys, and all with 0,
// notice another process's release after their backoff.
func WithMaxSubscriptions(n int) Option {
	return func(c *config) {
		c.maxSubscriptions = n
		c.require(n >= 0, "maximum of %d subscriptions: must not be negative", n)
	}
}

// A queue has the lines of a lock, one for each key that somebody waits for.
type queue struct {
	clock        clockwork.Clock
	transport    Transport
	maxListening int // how many lines may listen at a time

	mu        sync.Mutex // guards the rest, and all lines
	lines     map[string]*line
	listening int
	closed    bool
}

type line struct {
	queue   *queue
	key     string
	waiters list.List       // of *waiter; the first asks the nodes
	askNow  bool            // the first call asks without a pause, because the key may be free
	outage  bool            // the last to ask found one, so all may ask
	stop    func()          // stops listening; nil: the line does not listen
	idle    clockwork.Timer // stops listening when nobody has come for a while
}

// A waiter is a call that stands in line. A nil waiter is one that does not.
type waiter struct {
	line   *line
	place  *list.Element
	parked bool               // it waits for its turn, and not for the end of a backoff
	wake   context.CancelFunc // ends its pause; nil: it has not paused yet
}

// join puts a call at the end of the line for key. A call that has not asked the nodes yet need not
// wait if the line is empty: then join returns nil. Refused means that the call has asked, and that
// somebody else had the key.
func (q *queue) join(key string, refused bool) *waiter {
	q.mu.Lock()
	defer q.mu.Unlock()
	l := q.lines[key]
	if !refused && (l == nil || l.waiters.Len() == 0) {
		return nil
	}
	if l == nil {
		l = &line{queue: q, key: key}
		if q.lines == nil {
			q.lines = map[string]*line{}
		}
		q.lines[key] = l
	}
	w := &waiter{line: l}
	w.place = l.waiters.PushBack(w)
	return w
}

// checkTurn returns an error unless it is the turn of this call to ask the nodes.
func (w *waiter) checkTurn() *failure {
	if w == nil {
		return nil
	}
	l := w.line
	l.queue.mu.Lock()
	defer l.queue.mu.Unlock()
	if l.first() != w && !l.outage {
		return &failure{op: OpAcquire.String(), key: l.key, class: ErrLockAlreadyHeld, note: "other calls of this lock wait for it too"}
	}
	l.askNow = false
	return nil
}

// noteOutage notes whether an attempt of the call has found an outage. Then all calls may ask the
// nodes, so it wakes them. Otherwise the last one would wait for minutes before it noticed.
func (w *waiter) noteOutage(outage bool) {
	if w == nil {
		return
	}
	w.line.queue.mu.Lock()
	defer w.line.queue.mu.Unlock()
	if outage && !w.line.outage {
		w.line.wakeAll()
	}
	w.line.outage = outage
}

// awaitTurn waits until the call is the first in line, so that a long line costs no processor time.
func (w *waiter) awaitTurn(ctx context.Context) {
	l, q := w.line, w.line.queue
	q.mu.Lock()
	if l.first() == w || l.outage || q.closed {
		q.mu.Unlock()
		return
	}
	ctx, wake := context.WithCancel(ctx)
	defer wake()
	w.wake, w.parked = wake, true
	q.mu.Unlock()
	clock.Sleep(ctx, q.clock, time.Minute) // the lock blocks only through its clock
}

// first returns the call whose turn it is. The line must not be empty.
func (l *line) first() *waiter { return l.waiters.Front().Value.(*waiter) }

// pause waits for d. The first in line also wakes when the key is released.
func (w *waiter) pause(ctx context.Context, d time.Duration) {
	l, q := w.line, w.line.queue
	ctx, wake := context.WithCancel(ctx)
	defer wake()
	q.mu.Lock()
	w.wake, w.parked = wake, false
	now := q.closed || l.askNow && l.first() == w
	if t, ok := q.transport.(Listener); ok && !q.closed && l.stop == nil && q.listening < q.maxListening {
		q.listening++
		l.stop = t.Listen(l.key, func() { q.released(l.key) })
	}
	q.mu.Unlock()
	if !now {
		clock.Sleep(ctx, q.clock, d)
	}
}

// released wakes the first call that waits for key.
func (q *queue) released(key string) {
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

// leave takes the call out of the line. If it got nothing, the next one asks, because a release may
// have woken only this call. An empty line goes too, but one that listens stays for a while.
func (w *waiter) leave(acquired bool) {
	if w == nil {
		return
	}
	l, q := w.line, w.line.queue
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
		l.idle = q.clock.AfterFunc(linger, func() {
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
		l.queue.listening--
	}
}

// close wakes all calls, which then find that the lock is closed.
func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	for _, key := range slices.Sorted(maps.Keys(q.lines)) {
		l := q.lines[key]
		l.stopListening()
		l.wakeAll()
	}
}

// wakeAll ends the pauses of all calls. The caller holds the mutex.
func (l *line) wakeAll() {
	for e := l.waiters.Front(); e != nil; e = e.Next() {
		if w := e.Value.(*waiter); w.wake != nil {
			w.wake()
		}
	}
}
