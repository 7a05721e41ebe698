package simtest

import (
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/run/inputs"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
)

// probeGap is the least time before a probe. An HTTP client notices in it that its idle connections are gone.
const probeGap = 10 * time.Millisecond

// probe calls each action in rounds over the second half of the recovery period, if the scenario asks for that. Machines
// take turns within a round. Each call gets a new connection, or a user would stay with a replica that works.
func probe(p *sim.Process, names []string, actions map[string]func()) {
	sc := p.Scenario()
	program, onMachine := scheduler.CurrentProcess().(world.Program)
	if sc.Service == nil || sc.Service.Probes == 0 || !onMachine {
		return
	}
	var outer *inputs.Step
	scheduler.Aside(func() { outer = (*world.Process)(p).Inputs().StepOfCaller() })
	from := time.Duration(rules.RecoveredBy(sc))
	if outer != nil || p.TrueTime() > from { // another call of Repeat has the probes
		return
	}
	period := (time.Duration(sc.Until) - from) / time.Duration(sc.Service.Probes)
	from += period * time.Duration(clientNumber(p)) / time.Duration(2*len(sc.Clients))
	for round := range sc.Service.Probes {
		due := from + period*time.Duration(round)
		for _, name := range names {
			program.DropIdleConnections()
			if p.Sleep(max(due-p.TrueTime(), probeGap)) != nil {
				return
			}
			var step *inputs.Step
			scheduler.Aside(func() {
				step = (*world.Process)(p).Inputs().Probe((*world.Process)(p), name, round+1)
				(*world.Process)(p).Log("probe " + name)
			})
			runStep(p, step, actions[name])
		}
	}
}
