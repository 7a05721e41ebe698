package judge

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// writeStoreCalls lists the calls to stores that tell the most about a failure: those from the first aimed fault on, or
// else the last ones.
func (o *Outcome) writeStoreCalls(w io.Writer) {
	const shown = 8
	if o.History == nil || o.Failure != Fatal && o.Failure != Violated {
		return
	}
	h := o.History
	calls := slices.DeleteFunc(slices.Clone(h.Calls), func(c history.Call) bool { return !event.IsToStore(h, &c) || c.At > o.at() })
	first := max(0, len(calls)-shown)
	if len(h.Strikes) > 0 {
		struck := func(c history.Call) bool { return c.Step > h.Strikes[0].Step }
		if i := slices.IndexFunc(calls, struck); i >= 0 {
			first = max(0, i-1) // the read that it rests on
		}
	}
	var lines []string
	for _, c := range calls[first:min(len(calls), first+shown)] {
		line := fmt.Sprintf("%s at %s: %s → %s", h.Scenario.Clients[c.Client].Name, scenario.Span(roundTime(c.At)), c.Text, cmp.Or(c.Reply, "no reply"))
		lines = append(lines, line+clauseIf(c.Site != "", " ("+c.Site+")"))
	}
	if len(lines) > 0 {
		writeList(w, event.Callee(h, &calls[first]).Name+":", lines)
	}
}

func roundTime(at int64) clock.Duration {
	return clock.Duration(time.Duration(at).Round(time.Millisecond))
}
