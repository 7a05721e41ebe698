package event

import (
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

// ChangesKey reports whether a server sets, extends or deletes a lock key with the event.
func ChangesKey(e *history.Event) bool {
	isDone := e.Kind == history.Executed && e.Status == redlock.Done
	return isDone && lockop.EffectOf(e.Op, true) != lockop.Nothing
}

// KeepsKey reports whether a server sets or extends a lock key with the event.
func KeepsKey(e *history.Event) bool {
	return ChangesKey(e) && lockop.EffectOf(e.Op, true) != lockop.Deletes
}

// A Term is what one acquire or extension has given a lease.
type Term struct {
	Request  *history.Event // with which the holder asked for it
	TTL      time.Duration  // of the key
	Validity time.Duration  // from the request to the holder's deadline, on the holder's clock
}

// TermOf reads from a lock's Redis commands the term of the grant or extension h.All[i]. Half of the servers keep a
// rival out, so the term begins with the oldest request among the newest half. Ok is false if the lease has no deadline,
// or too few keys with a TTL.
func TermOf(h *history.History, i int) (_ Term, ok bool) {
	grant := &h.All[i]
	if Deadline(grant) == scenario.Never {
		return Term{}, false
	}
	missing := (len(h.Scenario.Nodes) + 1) / 2
	newest := map[int16]*history.Event{} // by server
	for i--; i >= 0; i-- {
		e := &h.All[i]
		executed := newest[e.Node]
		isOfLease := e.Key == grant.Key && e.Owner == grant.Owner
		switch {
		case executed == nil && isOfLease && KeepsKey(e):
			newest[e.Node] = e
		case executed != nil && e.Kind == history.Sent && MessageOf(e) == MessageOf(executed):
			missing--
			if missing == 0 {
				term := Term{Request: e, TTL: KeyTTL(executed), Validity: time.Duration(Deadline(grant) - e.Local)}
				return term, Expiry(executed) < lockop.Forever
			}
		}
	}
	return Term{}, false
}
