package fence

// Admit compares and records a fencing token as Do does, but waits for no write. The caller must
// hold a mutex of its own over both Admit and the write.
//
// Deprecated: Use [Guard.Do], which compares and writes in one step.
func (g *Guard) Admit(key string, fence uint64) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.record(key, fence)
}

// Highest returns the highest fencing token so far for key, or 0.
//
// Deprecated: Use the field Highest of the [Stale] that Do returns.
func (g *Guard) Highest(key string) uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.highest[key]
}
