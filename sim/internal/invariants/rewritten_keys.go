package invariants

import (
	"fmt"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// A witness knows the key that the caller has asked for, such as "job". The servers have it under another name, such as
// "app:job", if the lock or its transport rewrites keys. The owner value of the lease connects the two names.

// keyNames finds the name that the key of a lease has on the servers.
type keyNames struct {
	keyLog   *keyLog     // has the names on the servers
	attempts *attemptLog // has the names that callers have asked for
}

// serverKey returns what the servers call the key of a witnessed lease. That is the caller's name if any server has had
// the owner value under that name, or if none has had it at all.
func (n *keyNames) serverKey(l *Lease) string {
	name := l.Key
	if !n.attempts.hasLocker || event.IsPlaceholder(l.Owner) { // other keys may have the same placeholder
		return name
	}
	for b := range n.keyLog.ofOwner(l.grant.Owner) {
		if b.Key == l.Key {
			return l.Key
		}
		name = b.Key // the oldest key comes last
	}
	return name
}

func (n *keyNames) isRewritten(l *Lease) bool { return n.serverKey(l) != l.Key }

// noteRewrittenGrant notes that the attempt behind a grant has succeeded, if that attempt has asked for a rewritten key.
// Attempts are tracked by their key, so it would otherwise count as failed, and its keys as left over.
func (n *keyNames) noteRewrittenGrant(grant *history.Event, leases *leaseLog) {
	a := n.attempts.newestOf(grant.Owner)
	if a.Event == nil || a.Key == grant.Key || !n.isRewritten(leases.newestOf(grant)) {
		return
	}
	a.finishedAt = scenario.Never
	asker := n.attempts.findOrAddCaller(a.Event)
	if asker.attempt == n.attempts.owners[grant.Owner].attempt {
		asker.attempt = 0
	}
}

// serverKeys are the results of serverKey for two leases of one key that overlap.
type serverKeys struct{ early, late string }

// differ reports whether the holders disagree on the key, so that no lock could have kept them apart.
func (k serverKeys) differ() bool { return k.early != k.late }

// remark returns further sentences for the violation if the keys differ, and otherwise "".
func (k serverKeys) remark() string {
	if !k.differ() {
		return ""
	}
	return fmt.Sprintf(". They used different keys on the servers, %q and %q. Rewrite the key in the same way for both. "+
		"Or, if these are meant to be two locks, change the key before you pass it to the result of p.Witness", k.early, k.late)
}
