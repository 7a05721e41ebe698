package outcome

import (
	"fmt"

	"driftlock/clock"
	"driftlock/sim/internal/run/rules"
)

// A Finding is something wrong in a run that violates no invariant, such as a goroutine leak.
type Finding struct {
	Name   rules.Warning
	About  string // the action or the work, or ""
	Line   string // of the code
	Text   string // what was seen
	Advice string
	Trace  string // the stack trace of the goroutine, or ""
	At     int64

	// FirstSeen is the true time at which it first showed, or 0. A report leaves out the later requests.
	FirstSeen int64

	// LongestRecovery is the recovery period that it must outlast. It is 0 if no time would fix it.
	LongestRecovery clock.Duration

	// IsOnlyQuiet says that a client sends no more requests, which it might not do without the silence either.
	IsOnlyQuiet bool
}

// Signature returns what the findings have in common that are reported as one.
func (f *Finding) Signature() string { return fmt.Sprintf("%s %q %s", f.Name, f.About, f.Line) }

// A SlowRecovery is a check that failed after one recovery period, and held after a longer one.
type SlowRecovery struct {
	Check  string         `json:"check,omitzero"`
	Failed clock.Duration `json:"failed,omitzero"`
	Enough clock.Duration `json:"enough,omitzero"`
}
