package invariants

import (
	"slices"
	"time"

	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// This file checks the invariant wrong-owner: a release or an extension must not change the key of another lock. The usual bug
// is a plain DEL. If c1's key expires at 10s, c2 acquires at 11s, and c1 sends DEL at 12s, the violation is:
//
//	c1's DEL of "k" changed a key on A that belongs to c2, at 12s

// checkOwner reports a violation if the key is not that of the command's own lock.
func (k keyCommand) checkOwner() {
	c, e, key := k.checker, k.command, k.key
	if key.set.Owner == e.Owner && !k.isOfAnotherAttempt() {
		return
	}
	isReaping := false
	if event.IsCommand(e) { // of the user's own code, which also has keys that are no locks
		if !c.lockKeys.isLock(e.Key) {
			return
		}
		isReaping = key.expiryMillis >= lockop.Forever && lockop.EffectOf(e.Op, true) == lockop.Deletes
	}
	if isReaping {
		c.unchecked.ReapedKey = c.h.Text(e.Key)
		if HasMarks(c.h) {
			return
		}
	}

	v := Violation{Invariant: scenario.WrongOwner, At: e.At, Key: c.h.Text(e.Key), Call: c.callOf(e), isReaping: isReaping}
	command, owner := lockop.OpName(e.Op), "another lock"
	if v.Call != nil {
		command = v.Call.Name
	}
	if key.set.Client >= 0 && key.set.Client != e.Client {
		owner = c.client(&key.set)
	}
	c.report(v, int64(time.Second), "%s's %s of %q changed a key on %s that belongs to %s, at %v",
		c.client(e), command, v.Key, c.sc.Nodes[e.Node].Name, owner, e.At)
}

// isOfAnotherAttempt reports whether the key belongs to another attempt, although it has the command's owner value. A flawed
// lock may use one value, such as its host name, for each of its attempts.
func (k keyCommand) isOfAnotherAttempt() bool {
	c, e, set := k.checker, k.command, &k.key.set
	attempts := 0 // of the command's client, with this owner value
	for n := c.owners[e.Owner].attempt; n > 0; n = c.attempts.all[n].before {
		if c.attempts.all[n].Client == e.Client {
			attempts++
		}
	}
	isRestored := set.Kind == history.Holds // by a fault
	if set.Client != e.Client && !isRestored {
		return attempts > 0
	}
	// The command is an old one if it was sent before the key was set. With a single attempt that is no mistake: a key that
	// had expired may be back because its server's clock was set back. Then an extension begins the key's lifetime.
	return sentBefore(e, set) && attempts > 1
}

// IsReaping reports whether a violation is the deletion of another's key that has no TTL.
//
// Only a rival can end such a lock when its holder has died, as a reaper does once a heartbeat has expired. The keys alone do
// not distinguish that from the plain DEL of a client that never got the lock. So the deletion is a violation unless the test
// checks the work, which shows whether the holder was still at it.
func IsReaping(v Violation) bool { return v.isReaping }

// HasMarks reports whether the code has entered a critical section or written to a resource.
func HasMarks(h *history.History) bool {
	return slices.ContainsFunc(h.All, func(e history.Event) bool { return e.Kind == history.Entered || e.Kind == history.Used })
}
