package bubble

import (
	"driftlock/internal/lock/simhook"
	"driftlock/internal/lock/tokenhook"
	"driftlock/sim/internal/service/scheduler"

	"github.com/jonboulle/clockwork"
)

func init() {
	simhook.Witness, simhook.NoteOwner = witnessOnMachine, noteOwnerOnMachine
	simhook.CurrentServers = serversOfMachine
	tokenhook.CurrentClock = clockOnMachine
}

// serversOfMachine returns the servers of the caller's run, or nil if the caller is on no machine.
func serversOfMachine() simhook.Servers {
	if p, ok := scheduler.CurrentProcess().(process); ok && p.p != nil {
		return p.d.w
	}
	return nil
}

// clockOnMachine returns the clock of the caller's process, or nil if the caller is on no machine.
func clockOnMachine() clockwork.Clock {
	if p, ok := scheduler.CurrentProcess().(process); ok && p.p != nil {
		return p.p.Clock()
	}
	return nil
}

// noteOwnerOnMachine passes on the owner value of a lock that code has made itself, if the caller is on a machine.
func noteOwnerOnMachine(owner string, servers int) {
	if p, ok := scheduler.CurrentProcess().(process); ok && p.p != nil {
		p.p.LockBuilder().NoteOwner(owner, servers)
	}
}

// witnessOnMachine returns the witness of a lock that code has made itself, or nil if the caller is on no machine.
func witnessOnMachine(lock any, servers, db int, key string) any {
	if p, ok := scheduler.CurrentProcess().(process); ok && p.p != nil {
		return p.p.LockBuilder().Witness(lock, servers, db, key)
	}
	return nil
}
