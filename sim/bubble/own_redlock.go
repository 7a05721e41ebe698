package bubble

import (
	"driftlock/internal/lock/simhook"
	"driftlock/redlock"
	"driftlock/sim/internal/scheduler"
)

func init() { simhook.Witness = witnessOnMachine }

// witnessOnMachine returns the witness of a lock that code has made itself, or nil if the caller is on no machine.
func witnessOnMachine(lock any, servers, db int, key string) any {
	if p, ok := scheduler.CurrentProcess().(process); ok && p.p != nil {
		return p.d.w.Recognise(p.p, lock.(redlock.Locker), servers, db, key)
	}
	return nil
}
