package lease

// A contended lock is often granted by a bare quorum. A backfill sets the key on the other nodes afterwards.
//
// That must not hide a loss. Say that c1 has A and B, and B loses the key. c2 gets B and C, works, and releases. If c1
// now set C and counted it, A and C would extend a lock that was not held throughout. So:
//
//  1. A backfill never moves the deadline.
//  2. It goes only to nodes that have refused the key, and were never seen with it. B can't get the key back.
//  3. Such a node is on probation: its yes counts as a no, until an extend that began after the node had the key has
//     been won without it. C counts only after A and B have confirmed the key.

import "time"

// Record notes whether a node of the granting lock had the key after an acquire or extend.
func (l *Lease) Record(node int, hasKey bool) {
	if hasKey {
		l.had |= 1 << node
	} else {
		l.refused |= 1 << node
	}
}

// Covered reports whether every node of the granting lock has had the key.
func (l *Lease) Covered() bool { return l.had.Len() == l.granting }

// Missing returns the nodes that a backfill would go to.
func (l *Lease) Missing() Nodes { return l.refused &^ l.had }

// BeginBackfill returns the nodes that may be sent the key with that TTL, and puts them on probation.
func (l *Lease) BeginBackfill(ttl time.Duration, now time.Time) Nodes {
	missing := l.Missing()
	if missing == 0 || l.Remaining(now) == 0 {
		return 0
	}
	l.longest = max(l.longest, ttl)
	l.probation |= missing
	return missing
}

// Probation returns the nodes of a lock whose yes is known not to count.
func (l *Lease) Probation(via Via) Nodes {
	if !via.Granted {
		return 0
	}
	return l.probation
}

// endProbation follows an extend that has won.
func (l *Lease) endProbation(a ExtendAttempt) { l.probation &^= a.had }
