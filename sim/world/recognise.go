package world

import "driftlock/redlock"

// Recognise returns a witness for a call of a lock of package redlock that the code of p has made itself, or nil. It
// is for a Driver. Tests of older spaces expect such a lock to be unknown, a quorum is judged among all servers, and a
// witness of the test's own may wrap this very lock. A history knows keys by their names, so of those with one name it
// follows the first database.
func (w *World) Recognise(p *Process, l redlock.Locker, servers, db int, key string) redlock.Locker {
	if w.Scenario.Service == nil && !w.rules.Sweep || servers != len(w.Scenario.Nodes) || p.hasWitness.Load() {
		return nil
	}
	if first := p.Shared("database of "+key, func() any { return db }); first != db {
		return nil
	}
	return &witness{inner: l, p: p, recognised: true}
}
