package invariants

import (
	"iter"

	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// What became of each attempt to acquire a lock. Three invariants need this: wrong-owner,
// wrong-result and leftover-key.

// An attempt is one attempt to acquire a lock.
type attempt struct {
	*history.Event       // with which it began; nil: the token came from elsewhere
	before         int   // the one before it with the same owner value; 0: none
	releaseBeganAt int64 // 0 until then
	finishedAt     int64 // when it had failed, or its release returned; scenario.Never until then
	granted        int   // how many nodes granted it
	held           int   // how many had another's key, or a higher fencing token
	freed          int   // how many deleted its key when it was released
	hasWitness     bool  // it belongs to a call whose result the history will have
}

// An attemptLog has the attempts of one history, and the processes that have made them.
type attemptLog struct {
	input           // has the history (h), its scenario (sc), and the machines (clients, nodes)
	owners []owner  // by owner value: its newest attempt
	keys   []keyUse // by key: its newest caller

	all       []attempt // all[0] stands for none
	callers   []caller
	hasLocker bool // some process has called Acquire of a redlock.Locker
}

func (log *attemptLog) newestOf(owner history.Text) *attempt {
	return &log.all[log.owners[owner].attempt]
}

// responsibleFor yields the attempts that are responsible for a key on a server, newest first. Normally that is the
// one attempt with the key's owner value. But a flawed lock may reuse an owner value, and each of its attempts must then
// delete what was set before the next one began.
func (log *attemptLog) responsibleFor(key *KeyLifetime) iter.Seq[*attempt] {
	return func(yield func(*attempt) bool) {
		for n := log.owners[key.set.Owner].attempt; n > 0; n = log.all[n].before {
			a := &log.all[n]
			if a.Key == key.set.Key && !yield(a) {
				return
			}
			if a.At <= key.From {
				return // the older attempts were over before the key was set
			}
		}
	}
}

// A caller is a process that wants a lock.
type caller struct {
	event.Process
	calls   int  // of Acquire that have not returned
	several bool // some of them overlap, so it is not known whose attempt is whose
	attempt int  // the newest of a call that has not returned
	before  int  // the caller before it of the same key, counted from 1; 0: none
}

// findOrAddCaller returns the process of an event.
func (log *attemptLog) findOrAddCaller(e *history.Event) *caller {
	use := &log.keys[e.Key]
	for n := use.caller; n > 0; n = log.callers[n-1].before {
		if p := &log.callers[n-1]; p.Process == event.ProcessOf(e) {
			return p
		}
	}
	log.callers = append(log.callers, caller{Process: event.ProcessOf(e), before: use.caller})
	use.caller = len(log.callers)
	return &log.callers[len(log.callers)-1]
}

// noteWanted notes that a process calls Acquire.
func (log *attemptLog) noteWanted(e *history.Event) {
	log.hasLocker = true
	log.keys[e.Key].ownRedlock = log.keys[e.Key].ownRedlock || event.WantsOwnLock(e)
	p := log.findOrAddCaller(e)
	p.calls++
	p.several = p.several || p.calls > 1
}

// noteAsked notes that a process begins to ask the nodes for something.
func (log *attemptLog) noteAsked(e *history.Event) {
	log.keys[e.Key].reported = true
	of := &log.owners[e.Owner]
	of.request = e
	switch {
	case lockop.Acquires(e.Op):
		p := log.findOrAddCaller(e)
		if !p.several {
			log.end(p.attempt, e.At)
		}
		a := attempt{Event: e, before: of.attempt, finishedAt: scenario.Never, hasWitness: p.calls > 0}
		log.all = append(log.all, a)
		of.attempt = len(log.all) - 1
		p.attempt = of.attempt
	case e.Op == redlock.OpRelease:
		if a := log.newestOf(e.Owner); a.releaseBeganAt == 0 {
			a.releaseBeganAt = e.At
		}
	}
}

func (log *attemptLog) end(attempt int, at int64) {
	a := &log.all[attempt]
	a.finishedAt = min(a.finishedAt, at)
}

// noteRefused notes that a call of Acquire failed. It returns the call's last attempt, or nil if several calls overlap.
func (log *attemptLog) noteRefused(e *history.Event) (last *attempt) {
	if p := log.findOrAddCaller(e); !p.several {
		log.end(p.attempt, e.At)
		last = &log.all[p.attempt]
	}
	log.noteReturned(e)
	return last
}

// noteReturned notes that a call of Acquire returned.
func (log *attemptLog) noteReturned(e *history.Event) {
	p := log.findOrAddCaller(e)
	p.attempt, p.calls = 0, max(0, p.calls-1)
	p.several = p.several && p.calls > 0
}

// noteEnded notes that a process has returned. Another goroutine may still be in a call of its lock.
func (log *attemptLog) noteEnded(e *history.Event) {
	for _, p := range log.callers {
		if p.Process == event.ProcessOf(e) && (p.calls == 0 || log.exits(e)) {
			log.end(p.attempt, e.At)
		}
	}
}

// noteReleased notes that a release has returned. Only the client that has made an attempt knows what that attempt has sent,
// so a release by another client doesn't end it.
func (log *attemptLog) noteReleased(e *history.Event) {
	if a := log.newestOf(e.Owner); a.Event != nil && a.Client == e.Client {
		log.end(log.owners[e.Owner].attempt, e.At)
	}
}
