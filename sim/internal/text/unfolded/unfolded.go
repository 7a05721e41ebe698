// Package unfolded gives reports the trace in which two runs can be compared. Package story makes that trace, but is
// public, so an option for it there would have to stay for good.
package unfolded

import (
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/verdict"
)

// Trace returns the trace of a run without wrapping. Each request and each log line is shown, even if it repeats an
// earlier one. Package story sets it.
var Trace func(*history.History, verdict.Verdict) string
