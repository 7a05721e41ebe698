package space

import (
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/scenario"
)

// DrawnSource is the Source of the scenarios of simtest.Scenarios.
const DrawnSource = savedinput.Source

// IsByHand reports whether a test has built a scenario by itself, as from scenario.Plain. The scenarios of spaces and
// sweeps, and saved failures, say where they come from.
func IsByHand(sc *scenario.Scenario) bool {
	isDescribed := sc.Name != "" && sc.About != ""
	return !isDescribed && sc.Source == "" && !sc.Sweep
}

// WithStrictPauses returns a scenario in which the pauses that a test has written excuse no overlap of critical sections.
// Those are all pauses of clients, except for the faults that isDrawn reports and those in drawnAimed.
func WithStrictPauses(sc scenario.Scenario, isDrawn func(scenario.Fault) bool, drawnAimed []scenario.Aimed) scenario.Scenario {
	sc.Faults, sc.Aimed = slices.Clone(sc.Faults), slices.Clone(sc.Aimed)
	for i, f := range sc.Faults {
		isOnClient := slices.ContainsFunc(sc.Clients, func(c scenario.Client) bool { return c.Name == f.On })
		if isOnClient && fault.Of(f.Kind).Has(fault.Stalls) && !isDrawn(f) {
			sc.Faults[i].Strict = true
		}
	}
	for i, a := range sc.Aimed {
		if fault.Aimed(a.Kind).Like == fault.Pause && !slices.Contains(drawnAimed, a) {
			sc.Aimed[i].Strict = true
		}
	}
	return sc
}
