package timeline

import (
	"fmt"
	"regexp"
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/scenario"
)

// This file tells the sessions of a SQL store apart, and follows their advisory locks.

// Sender returns the name of the client, with its session if that matters.
func (c *Timeline) Sender(r *Request) string {
	name := c.h.Scenario.Clients[r.Client].Name
	if r.Session > 0 {
		return fmt.Sprintf("%s (session %d)", name, r.Session)
	}
	return name
}

// numberSessions numbers the sessions of each client that has several, if it uses an advisory lock, or one session while another
// is in a transaction. Otherwise a pool's choice of a connection changes nothing. The requests must be in the order of their calls.
func (c *Timeline) numberSessions() {
	sessions, matters := map[int][]int{}, map[int]bool{} // by client
	inTransaction := map[int]bool{}                      // by session
	for _, r := range c.Requests {
		session := r.Trip.Session
		if session == 0 {
			continue
		}
		if !slices.Contains(sessions[r.Client], session) {
			sessions[r.Client] = append(sessions[r.Client], session)
		}
		isBusy := func(other int) bool { return other != session && inTransaction[other] && c.isOpen(other, r.Step) }
		matters[r.Client] = matters[r.Client] || r.usesLocks() || slices.ContainsFunc(sessions[r.Client], isBusy)
		inTransaction[session] = begins(r) || inTransaction[session] && !ends(r)
	}
	for _, r := range c.Requests {
		if own := sessions[r.Client]; matters[r.Client] && len(own) > 1 {
			r.Session = slices.Index(own, r.Trip.Session) + 1
		}
	}
}

// isOpen reports whether the store had not closed a session before a step.
func (c *Timeline) isOpen(session, step int) bool {
	closed := c.h.Calls[session-1].Trip.Closed
	return !closed.Happened() || closed.Step >= step
}

// usesLocks reports whether a statement takes or frees an advisory lock. The end of its transaction does not count.
func (r *Request) usesLocks() bool { return r.Access.Writes.Has(callinfo.Locks) && !ends(r) }

var (
	freesAll = regexp.MustCompile(`(?i)unlock_all|release_all_locks|^DISCARD ALL`)
	frees    = regexp.MustCompile(`(?i)advisory_unlock|release_lock`)

	// lockName matches the first argument of a function for locks.
	lockName = regexp.MustCompile(`(?i)lock\w*\(([^,)]*)`)
)

// lock returns what names the lock of a statement: its first parameter, or else the argument of its function.
func (r *Request) lock() string {
	if r.Trip.Parameter != "" {
		return r.Trip.Parameter
	}
	if match := lockName.FindStringSubmatch(r.Text); match != nil {
		return match[1]
	}
	return ""
}

// isConfirmed reports whether the store has said yes to a statement about one lock.
func (r *Request) isConfirmed() bool {
	return r.Result == history.Succeeded && r.Trip.Truth == callinfo.Yes
}

// AdvisoryLocks returns the statements that have taken the advisory locks which sessions still have at the failure. It leaves out
// the locks of a store that a fault has hit since, because their sessions may be gone.
func (c *Timeline) AdvisoryLocks() (held []*Request) {
	inTransaction := map[int]bool{}
	for _, r := range c.Requests {
		session := r.Trip.Session
		if session == 0 || !r.Served.Happened() || r.Served.Step > c.failure.Step {
			continue
		}
		isOwn := func(taken *Request) bool { return taken.Trip.Session == session }
		isForSession := func(taken *Request) bool { return isOwn(taken) && taken.Access.TakesSessionLock }
		inTransaction[session] = begins(r) || inTransaction[session] && !ends(r)
		switch {
		case ends(r) || r.Trip.IsRefused: // an error aborts the transaction
			held = slices.DeleteFunc(held, func(taken *Request) bool { return isOwn(taken) && !isForSession(taken) })
		case freesAll.MatchString(r.Text):
			held = slices.DeleteFunc(held, isForSession)
		case !r.usesLocks() || !r.isConfirmed():
		case frees.MatchString(r.Text):
			held = withoutFreed(held, r, isForSession)
		case r.Access.TakesSessionLock || inTransaction[session]:
			held = append(held, r)
		}
	}
	return slices.DeleteFunc(held, func(taken *Request) bool {
		hitsStore := func(f scenario.Fault) bool {
			return f.On == c.h.Scenario.Place(taken.To) && taken.At <= int64(f.At) && int64(f.At) <= c.failure.At
		}
		return !c.isOpen(taken.Trip.Session, c.failure.Step) || slices.ContainsFunc(c.h.Scenario.Faults, hitsStore)
	})
}

// withoutFreed drops the lock that a session has freed. If the texts do not tell which that is, it drops all of the session's.
func withoutFreed(held []*Request, unlock *Request, isOfSession func(*Request) bool) []*Request {
	if i := slices.IndexFunc(held, func(taken *Request) bool { return isOfSession(taken) && taken.lock() == unlock.lock() }); i >= 0 {
		return slices.Delete(held, i, i+1)
	}
	return slices.DeleteFunc(held, isOfSession)
}

// addRefusals ranks the statements that a store has refused, the unlocks that have freed nothing, and those that have taken the
// locks which are still held.
func (k *ranking) addRefusals() {
	const most = 3
	refused := slices.DeleteFunc(slices.Clone(k.before), func(r *Request) bool { return !r.Trip.IsRefused })
	inVain := slices.DeleteFunc(slices.Clone(k.before), func(r *Request) bool {
		return !r.usesLocks() || !frees.MatchString(r.Text) || r.Trip.Truth != callinfo.No
	})
	k.addEach(representatives(refused, most))
	k.addEach(representatives(inVain, most))
	k.addEach(representatives(k.AdvisoryLocks(), most))
}
