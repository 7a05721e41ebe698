package world

import (
	"time"

	"driftlock/internal/simhook"

	"github.com/jonboulle/clockwork"
)

func init() { simhook.Sim = Simulator{} }

// Simulator implements simhook.Simulator for a program without package bubble, which embeds it.
type Simulator struct{}

// HasBubbles implements simhook.Simulator.
func (Simulator) HasBubbles() bool { return false }

// CurrentMachine implements simhook.Simulator. Coroutines have no machines.
func (Simulator) CurrentMachine() simhook.Machine { return nil }

// CurrentProcess implements simhook.Simulator. Without machines, nothing shows which process is calling.
func (Simulator) CurrentProcess() simhook.Process { return nil }

// LacksOutageBudget implements simhook.Simulator. It also covers the locks that code builds itself, so that
// an outage in a saved failure still outlasts their budget.
func (Simulator) LacksOutageBudget(lockClock clockwork.Clock) bool {
	base, _ := onBaseClock(lockClock, time.Time{})
	part, ok := base.(worldPart)
	if !ok {
		part, ok = simhook.Sim.CurrentProcess().(worldPart)
	}
	if !ok {
		return false
	}
	l := &part.World().Scenario.Lock
	return l.Retry.Outage == 0 && !l.DefaultTimeouts
}
