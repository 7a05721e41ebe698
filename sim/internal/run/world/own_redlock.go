package world

import (
	"driftlock/clock"
	"driftlock/internal/simhook"
	"driftlock/redlock"

	"github.com/jonboulle/clockwork"
)

// A LockBuilder is a process whose code builds a lock of package redlock itself. It gives that lock its clock and a
// witness, so that a test which forgets either still checks the lock.
type LockBuilder struct{ p *Process }

var _ simhook.Process = LockBuilder{}

// LockBuilder returns the process as a lock sees it.
func (p *Process) LockBuilder() LockBuilder { return LockBuilder{p} }

// DefaultClock implements simhook.Process. On a machine, the clock of production follows the scenario by itself.
func (b LockBuilder) DefaultClock() clockwork.Clock {
	if b.p.w.onMachines() {
		return clock.Boottime()
	}
	return b.p.Clock()
}

// Witness implements simhook.Process. It returns nil if the lock cannot be judged, or if a witness of the test's own may
// wrap this very lock. A history knows keys by their names, so of those with one name it follows the first database.
func (b LockBuilder) Witness(lock any, servers, db int, key string) any {
	if !b.isQuorumJudged(servers) || b.p.hasWitness.Load() || b.p.w.beliefs.FirstDatabase(key, db) != db {
		return nil
	}
	return &witness{inner: lock.(redlock.Locker), p: b.p, isOwn: true, recognised: true}
}

// NoteOwner implements simhook.Process. That includes a lock behind a witness, which may share its key with a
// recognised one.
func (b LockBuilder) NoteOwner(owner string, servers int) {
	if b.isQuorumJudged(servers) {
		b.p.w.rules.Output.RedlockOwners.Store(owner, true)
	}
}

// Servers implements simhook.Process.
func (b LockBuilder) Servers() simhook.Servers { return b.p.w }

// World implements worldPart.
func (b LockBuilder) World() *World { return b.p.w }

// isQuorumJudged reports whether a lock uses all servers, among which the verdict counts a quorum.
func (b LockBuilder) isQuorumJudged(servers int) bool { return servers == len(b.p.w.Scenario.Nodes) }

// An ownTransport is the result of Process.Transport.
type ownTransport struct {
	Transport
	LockBuilder
}
