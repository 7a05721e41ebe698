package bubble

import (
	"context"

	"driftlock/internal/simdata/inputs"
	"driftlock/sim/internal/scheduler"
)

// This file follows an action of simtest.Repeat through the goroutines that it starts, and the requests that they make.

// WorksFor implements supervision.Program.
func (p process) WorksFor(step *inputs.Step) {
	p.action = step
	scheduler.Current().Join(p)
}

// Action implements supervision.Supervisor. A goroutine that outlives its action no longer works for it, because the first
// action may have started a worker for all.
func (d *machineDriver) Action() *inputs.Step {
	p, _ := scheduler.CurrentProcess().(process)
	step := p.action
	if r := d.Serving(context.Background()); r != nil {
		step = r.Action
	}
	if !step.IsRunning() {
		return nil
	}
	return step
}
