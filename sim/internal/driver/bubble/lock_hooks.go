package bubble

import (
	"driftlock/internal/simhook"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
)

// Go runs this after the init of package world, so this simulator replaces that package's.
func init() { simhook.Sim = simulator{} }

// simulator implements simhook.Simulator, with bubbles and machines.
type simulator struct{ world.Simulator }

func (simulator) HasBubbles() bool { return true }

func (simulator) CurrentMachine() simhook.Machine {
	if m := scheduler.Current(); m != nil {
		return m
	}
	return nil
}

func (simulator) CurrentProcess() simhook.Process {
	if p, ok := scheduler.CurrentProcess().(process); ok && p.p != nil {
		return p.p.LockBuilder()
	}
	return nil
}
