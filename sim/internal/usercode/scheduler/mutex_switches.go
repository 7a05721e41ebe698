package scheduler

import (
	"sync"

	"driftlock/sim/internal/goruntime/callsite"
)

// switchingSteps is for how many steps of one instant goroutines switch at a mutex. So code that locks often does not
// look like a loop in which time stands still.
const switchingSteps = maxSteps / 100

// SwitchesAt reports whether other goroutines may run before the code at pc locks a mutex. That must be the user's
// code. Libraries and sync.Once also lock to fill caches, which only the first run of a process does, so no later one
// would repeat it. There a scenario may preempt one goroutine.
//
// It is hidden from the race detector, for which an atomic counter would order all goroutines, and so hide their races.
//
//go:norace
func (sys *system) SwitchesAt(pc uintptr) bool {
	s := sys.machine.scheduler
	return s.steps < switchingSteps && isUsers(pc) && !s.visiting.Load() && !sys.machine.unjudged.Load()
}

// usersCode has a bool for each pc that isUsers has seen.
var usersCode sync.Map

func isUsers(pc uintptr) bool {
	is, known := usersCode.Load(pc)
	if !known {
		is = callsite.IsUsers(pc)
		usersCode.Store(pc, is)
	}
	return is.(bool)
}
