package judge

import (
	"slices"

	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/debugger"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/scenario"
)

// Debug judges a scenario as it is, and stops in a debugger. A run without a fault stops at its failure. Some failures are known
// only after the run, such as a violation or a finding. Then it is made again, to stop at that step.
func (j Judge) Debug(sc scenario.Scenario, at debugger.Break) *outcome.Outcome {
	stops := debugger.Stops()
	o := j.Rule(sc, AsItIs, How{breakAt: at}).Final
	if at == debugger.FirstFault && debugger.Stops() == stops && o.Failed() && o.History != nil {
		j.Experiment().Try(o.Scenario, How{breakAt: debugger.Break(failingStep(o))})
	}
	return o
}

// failingStep returns the step of the call that has failed, or else the first at the time of the failure, or the last.
func failingStep(o *outcome.Outcome) int {
	if o.Violation != nil && o.Violation.Call != nil {
		return o.Violation.Call.Step
	}
	if i := slices.IndexFunc(o.History.All, func(e history.Event) bool { return e.At >= o.At() }); i >= 0 {
		return i + 1
	}
	return o.History.Len()
}
