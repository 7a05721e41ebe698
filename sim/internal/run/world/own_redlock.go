package world

import (
	"driftlock/redlock"
	"driftlock/sim/internal/run/rules"
)

// Recognise returns a witness for a call of a lock of package redlock that the code of p has made itself, or nil. It
// is for a Driver. A quorum is judged among all servers, and a witness of the test's own may wrap this very lock. A
// history knows keys by their names, so of those with one name it follows the first database.
func (w *World) Recognise(p *Process, l redlock.Locker, servers, db int, key string) redlock.Locker {
	if !rules.JudgesRedlockOver(&w.Scenario, servers) || p.hasWitness.Load() {
		return nil
	}
	if w.firstDatabase(key, db) != db {
		return nil
	}
	return &witness{inner: l, p: p, isOwn: true, recognised: true}
}

// firstDatabase returns the database in which a key was first locked, which may be this one.
func (w *World) firstDatabase(key string, db int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, known := w.databases[key]; !known {
		w.databases[key] = db
	}
	return w.databases[key]
}
