package redlock

// A token may be used through another lock than the one that granted it. That lock may have the same
// servers in another order, or only some of them, and names can't tell. So it relies on counts alone:
// only the granting lock's servers can have the owner value, and each yes is one of them.

import (
	"math/bits"

	"driftlock/internal/lock/broadcast"
)

// checkCanExtend returns an error if l has too few nodes to confirm the quorum that granted s.
func (l *core) checkCanExtend(s *lease) error {
	if needed := quorum(int(s.servers.Load())); l.n < needed {
		return badArgument("the token needs a quorum of %d servers, and this lock has %d: "+
			"extend it through a lock over all of its servers", needed, l.n)
	}
	return nil
}

// quorumFor returns how many nodes of l must agree to a request about s, and how many may refuse it before s
// is lost. Only an extend moves the deadline, so only it can need more than the quorum of l. And it proves a
// loss only if the granting lock has no quorum left, even with the servers that l can't ask.
func (l *core) quorumFor(op Op, s *lease) (needed, spare int) {
	granting := int(s.servers.Load())
	if op != OpExtend || granting == 0 {
		return l.q, l.n - l.q
	}
	needed = quorum(granting)
	if s.coverage != nil && l.coverageOf(s) == nil { // any yes may be that of a node on probation
		needed += bits.OnesCount64(s.probation.Load() & s.coverage.Had.Load())
	}
	return max(l.q, min(l.n, needed)), max(0, max(l.n, granting)-needed)
}

// coverageOf returns the coverage of s, or nil if its bits are not the nodes of l.
func (l *core) coverageOf(s *lease) *broadcast.Coverage {
	if s.coverage == nil || s.lock != l { // a lease with coverage never changes its lock
		return nil
	}
	return s.coverage
}

// probationOf returns the nodes of l whose yes about s is known not to count yet.
func (l *core) probationOf(s *lease) uint64 {
	if l.coverageOf(s) == nil {
		return 0
	}
	return s.probation.Load()
}
