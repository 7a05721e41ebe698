package lease

// A lease may be used through another lock than the one that granted it. That lock may have the same servers in
// another order, or only some of them, and names can't tell. So counts alone decide: only the granting lock's
// servers can have the owner value, and each yes is one of them.

// Via is the lock through which a request goes.
type Via struct {
	Nodes   int
	Granted bool // it granted the lease, so it numbers the nodes as Record does
}

// FewestNodes returns how many nodes a lock needs to extend the lease.
func (l *Lease) FewestNodes() int { return Quorum(l.granting) }

// thresholds returns how many nodes must agree to a request, and how many may refuse it before the lease is lost.
//
// Only an extend moves the deadline, so only it needs a quorum of the granting lock too. Another lock can't tell which
// yes is that of a node on probation, so it needs one more for each that has the key. And refusals prove a loss only if
// they leave the granting lock no quorum, even with the servers that this lock can't ask.
func (l *Lease) thresholds(op Op, via Via) (needed, spare int) {
	own := Quorum(via.Nodes)
	if op != Extend || l.granting == 0 {
		return own, via.Nodes - own
	}
	needed = Quorum(l.granting)
	if !via.Granted {
		needed += (l.probation & l.had).Len()
	}
	return max(own, needed), max(0, max(via.Nodes, l.granting)-needed)
}
