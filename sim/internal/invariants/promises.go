package invariants

import (
	"iter"
	"slices"
	"time"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// Some leases are no key on a server: voters promise to back a leader for some time, and report that with
// Process.Promises. Such a promise keeps rivals out as a key does. So this file gives it the type of a key's
// lifetime, KeyLifetime, and the invariants count both alike. With three voters, of which the leader needs two:
//
//	 9s       c2 and c3 each promise to back c1 for 4s. Then c1 is cut off from them
//	12.9604s  c2's promise runs out, because its clock is 1 % fast. c1 still has c3's vote and its own
//	12.9683s  c3's promise runs out, because its clock is 0.8 % fast. Now a rival could be elected
//	13s       c1 stops leading, 31.7ms too late
//
// A voter that is paused or down can't vote for a rival, so its promise lasts at least until it is back.

// A Promise is a time in which a voter backs no rival.
type Promise struct {
	// The promise lasts from From until To. Node is the voter's index among all machines, and Owner is the client that it
	// backs, or "" for nobody. Ends is Forgotten after a restart, Freed if the voter has taken the promise back, and Deleted
	// if it has backed another client.
	KeyLifetime

	Renewed int64         // when the voter has last made it
	Length  time.Duration // from then on, on the voter's clock
}

// backs reports whether a promise keeps the rivals of a lease out.
func (p *Promise) backs(l *Lease) bool {
	return p.Key == l.Key && (p.Owner == l.Client || p.Owner == "")
}

// A promiseLog builds the promises of one history.
type promiseLog struct {
	input            // has the history (h), its scenario (sc), and the machines (clients, nodes)
	verdict *Verdict // gets the Promises
	keys    []keyUse // by key: gets the number of its voters, and the indexes of its promises
}

// note handles a call of Process.Promises. That renews the voter's promise on a key, or replaces it.
func (log *promiseLog) note(e *history.Event) {
	voter, length := event.Voter(log.sc, e), event.PromisedFor(e)
	p := log.newestOf(voter, e.Key)
	switch {
	case p == nil:
		log.keys[e.Key].voters++
		p = log.add(voter, e)
	case p.To <= e.At: // the last promise is over
		p = log.add(voter, e)
	case length == 0: // the voter takes it back
		p.To, p.Ends = e.At, Freed
		p = log.add(voter, e)
	case p.set.Owner != e.Owner: // the voter backs another client
		p.To, p.Ends = e.At, Deleted
		p = log.add(voter, e)
	}
	voterClock, away := log.machineOf(e)
	p.Renewed, p.Length = e.At, length
	p.expiresAt = voterClock.Reach(e.At, event.PromisedUntil(e))
	p.To = away.Skip(p.expiresAt)
}

// newestOf returns a voter's last promise on a key, which may be over, or nil.
func (log *promiseLog) newestOf(voter int, key history.Text) *Promise {
	for _, i := range slices.Backward(log.keys[key].promises) {
		if p := &log.verdict.Promises[i]; p.Node == voter {
			return p
		}
	}
	return nil
}

// add begins a promise, which has no end yet.
func (log *promiseLog) add(voter int, e *history.Event) *Promise {
	use, n := &log.keys[e.Key], len(log.verdict.Promises)
	use.promises = append(use.promises, n)
	lifetime := KeyLifetime{Node: voter, Key: log.h.Text(e.Key), Owner: log.h.Text(e.Owner), From: e.At, set: *e}
	log.verdict.Promises = append(log.verdict.Promises, Promise{KeyLifetime: lifetime})
	return &log.verdict.Promises[n]
}

// machineOf returns the clock that times a promise, and the times in which its voter is paused or down.
func (log *promiseLog) machineOf(e *history.Event) (_ *node.Clock, away node.Intervals) {
	if e.Client < 0 { // the voter is a server
		return &log.nodes[e.Node].Wall, log.nodes[e.Node].Away
	}
	return log.clock(int(e.Client)), log.clients[e.Client].Away
}

// forget ends the promises of a client whose program starts again.
func (log *promiseLog) forget(restart *history.Event) {
	back := log.clients[restart.Client].Away.Skip(restart.At)
	for i := range log.verdict.Promises {
		if p := &log.verdict.Promises[i]; p.set.Client == restart.Client && back < p.To {
			p.To, p.Ends = back, Forgotten
		}
	}
}

// backing yields the lifetimes of the promises that keep the rivals of a lease out. A holder may be a voter too. It sends
// itself no promise, so backing makes one up for its own vote, which lasts from the grant until it backs another client.
func (log *promiseLog) backing(l *Lease) iter.Seq[*KeyLifetime] {
	return func(yield func(*KeyLifetime) bool) {
		ownVote := KeyLifetime{Node: log.sc.PlaceOf(int(l.grant.Client)), Key: l.Key, From: l.Granted, To: scenario.Never}
		isVoter := false
		for _, i := range log.keys[l.grant.Key].promises {
			switch p := &log.verdict.Promises[i]; {
			case p.Node == ownVote.Node:
				isVoter = true
				if !p.backs(l) && l.Granted <= p.From && p.From < p.To {
					ownVote.To = min(ownVote.To, p.From)
				}
			case p.backs(l) && !yield(&p.KeyLifetime):
				return
			}
		}
		if isVoter {
			yield(&ownVote)
		}
	}
}

// backers names the other voters that back a holder when it gets its lease.
func (log *promiseLog) backers(l *Lease) string {
	var names []string
	for b := range log.backing(l) {
		if b.Owner == l.Client && b.From <= l.Granted && l.Granted < b.To {
			names = append(names, log.sc.Place(b.Node))
		}
	}
	return scenario.Names(slices.Sorted(slices.Values(names)))
}
