package redlock

// A token may be used through another lock than the one that granted it. That lock may have the same
// servers in another order, or only some of them, and names can't tell. So it relies on counts alone:
// only the granting lock's servers can have the owner value, and each yes is one of them.

import (
	"math/bits"

	"driftlock/internal/broadcast"
)

// checkCanExtend returns an error if l has too few nodes to confirm the quorum that granted s.
func (l *core) checkCanExtend(s *lease) error {
	if needed := int(s.quorum.Load()); l.n < needed {
		return badArgument("the token needs a quorum of %d servers, and this lock has %d: "+
			"extend it through a lock over all of its servers", needed, l.n)
	}
	return nil
}

// quorumFor returns how many nodes of l must agree to a request about s. Only an extend moves the
// deadline, so only it can need more than the quorum of l.
func (l *core) quorumFor(op Op, s *lease) int {
	if op != OpExtend {
		return l.q
	}
	needed := int(s.quorum.Load())
	if s.coverage != nil && l.coverageOf(s) == nil { // any yes may be that of a node on probation
		needed = min(l.n, needed+bits.OnesCount64(s.probation.Load()&s.coverage.Had.Load()))
	}
	return max(l.q, needed)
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
