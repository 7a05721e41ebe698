package world

import (
	"driftlock/internal/model/rules"
	"driftlock/redlock"
)

// Recognise returns a witness for a call of a lock of package redlock that the code of p has made itself, or nil. It
// is for a Driver. A quorum is judged among all servers, and a witness of the test's own may wrap this very lock. A
// history knows keys by their names, so of those with one name it follows the first database.
func (w *World) Recognise(p *Process, l redlock.Locker, servers, db int, key string) redlock.Locker {
	if !rules.OwnRedlock.In(&w.Scenario) || servers != len(w.Scenario.Nodes) {
		return nil
	}
	if w.firstDatabase(key, db) != db || p.hasWitness.Load() {
		return nil
	}
	return &witness{inner: l, p: p, recognised: true}
}

// RedlockDatabase returns the database of a key that a redlock over all servers has locked, if a witness knows the lock by
// that very key. It is for a Driver.
func (w *World) RedlockDatabase(key string) (db int, ok bool) {
	w.mu.Lock()
	db, ok = w.databases[key]
	w.mu.Unlock()
	if !ok {
		return 0, false
	}
	w.attemptIndex.catchUp(&w.History)
	return db, w.attemptIndex.wantedKeys[key]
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
