package world

import (
	"context"
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/cluster"
)

// An Injector injects the aimed faults of a world's scenario. Package inject implements it.
type Injector interface {
	// Reset is called before each run.
	Reset()

	// Aim injects faults into the calls that a process is about to make to a server, if a fault waits for one of them. P must
	// have exclusive access to the world (see Driver.Enter), and has it again when Aim returns. If returned is not nil, p must
	// call it when it has the reply, before its code sees that.
	Aim(p *Process, server int, calls ...history.Call) (returned func())
}

// AllServers stands for the server of a call that goes to each, or to none.
const AllServers = -1

// Injector returns the world's Injector.
func (w *World) Injector() Injector { return w.injector }

// IsWriting reports whether a program has begun a write that must not be paused.
func (w *World) IsWriting(c *cluster.Client) bool {
	return slices.ContainsFunc(w.processes[c.ID], func(p *Process) bool { return p.client == c && p.writing.Load() > 0 })
}

// AwaitHealing is called by a process whose machine has just been stopped. It returns with exclusive access to the
// world, when the machine runs again.
func (w *World) AwaitHealing(p *Process) {
	if w.onCoroutines() { // their Enter never waits
		_ = w.driver.Wait(context.Background(), p, 1) // it fails only when the run is over
	}
	w.driver.Enter(p, history.Healed, "")
}
