package waitlist

import "driftlock/internal/lock/broadcast"

// How a release, in this process or another, wakes the first waiter of its key.

// listen begins to listen, if the line may and does not yet. The caller holds the mutex.
func (l *line) listen() {
	q := l.owner
	if q.Listen != nil && !q.closed && l.stop == nil && q.listening < q.MaxListening {
		q.listening++
		l.stop = q.Listen(l.key, l.receive, l.noteSubscribed)
	}
}

// ReceivesReleases begins to listen if the call's line may, and reports whether a release in another process will wake it.
func (w *Waiter) ReceivesReleases() bool {
	l := w.line
	l.owner.mu.Lock()
	defer l.owner.mu.Unlock()
	l.listen()
	return l.stop != nil
}

// receive takes a message from the key's channel. A fairness request wakes no call, even without TakesTurns, because the
// key is still held and the call would waste an attempt of its retry policy.
func (l *line) receive(message string) {
	if broadcast.IsFairnessRequest(message) {
		l.noteFairnessRequest(message)
	} else {
		l.owner.NoteRelease(l.key)
	}
}

// rechecks reports whether the call has woken only for an extra attempt.
func (w *Waiter) rechecks() bool {
	l := w.line
	l.owner.mu.Lock()
	defer l.owner.mu.Unlock()
	return l.recheck && !l.askNow && l.first() == w
}

// noteSubscribed wakes the first call for an extra attempt.
func (l *line) noteSubscribed() {
	l.owner.mu.Lock()
	defer l.owner.mu.Unlock()
	l.owner.remember(l.key) // for a call that has been refused, and is not in line yet
	if l.waiters.Len() > 0 {
		l.recheck = true
		l.first().interrupt()
	}
}

// remember notes that key may have been released. The caller holds the mutex.
func (q *List) remember(key string) {
	q.recent[q.Mark()%Mark(len(q.recent))] = key
	q.releases.Add(1)
}

// NoteRelease wakes the first call that waits for key.
func (q *List) NoteRelease(key string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.remember(key)
	l := q.lines[key]
	if l != nil && q.TakesTurns {
		l.passTurn(q.Clock.Now())
	}
	if l != nil && l.waiters.Len() > 0 {
		l.wakeFirst()
	}
}

// wakeFirst lets the first call ask the nodes now. The caller holds the mutex.
func (l *line) wakeFirst() {
	l.askNow = true
	l.first().interrupt()
}

// interrupt ends the wait of a call, if it waits. The caller holds the mutex.
func (w *Waiter) interrupt() {
	if w.wake != nil {
		w.wake()
	}
}

// wakeAll ends the waits of all calls. The caller holds the mutex.
func (l *line) wakeAll() {
	for e := l.waiters.Front(); e != nil; e = e.Next() {
		e.Value.(*Waiter).interrupt()
	}
}
