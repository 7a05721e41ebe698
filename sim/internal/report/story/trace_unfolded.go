package story

import (
	"fmt"
	"strings"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
)

// Unfolded returns the trace with a line for each event, in which two runs can be compared.
func Unfolded(h *history.History, v invariants.Verdict) string {
	var b strings.Builder
	for line := range selectLines(h, v, selection{unfolded: true}) {
		fmt.Fprintf(&b, "%10s  %s\n", line.Seconds(), line.Text)
	}
	return b.String()
}
