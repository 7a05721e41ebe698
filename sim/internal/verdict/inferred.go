package verdict

// Inferred reports whether the lease follows from a named key or a critical section. No lock reported it, so
// its holder's own deadline is not known, and its margin means nothing.
func (l Lease) Inferred() bool { return l.inferred }
