package story

import (
	"fmt"
	"strings"

	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/text/unfolded"
	"driftlock/sim/internal/verdict"
)

func init() { unfolded.Trace = unfoldedTrace }

func unfoldedTrace(h *history.History, v verdict.Verdict) string {
	var b strings.Builder
	for line := range selectLines(h, v, selection{unfolded: true}) {
		fmt.Fprintf(&b, "%10s  %s\n", line.Seconds(), line.Text)
	}
	return b.String()
}
