package diagnosis

import "driftlock/sim/internal/check/outcome"

// Vanished is the diagnosis of a failure that the caller's own rerun has not shown.
func Vanished(o *outcome.Outcome) Diagnosis {
	return Diagnosis{Outcome: o, Unrepeatable: notRepeatable(o, 0)}
}
