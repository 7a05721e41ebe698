package judge

import (
	"cmp"
	"fmt"
	"io"
	"iter"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// writeStoreCalls lists the calls to stores that tell the most about a failure.
func (o *Outcome) writeStoreCalls(w io.Writer) {
	if o.History == nil || o.Failure != Fatal && o.Failure != Violated {
		return
	}
	h := o.History
	calls := slices.DeleteFunc(slices.Clone(h.Calls), func(c history.Call) bool {
		return !event.IsToStore(h, &c) || c.At > o.at() || event.IsPing(&c) && c.Result == history.Succeeded
	})
	if len(calls) == 0 {
		return
	}
	var lines []string
	first, shown := event.Callee(h, &calls[0]), o.telling(calls)
	for n, i := range shown {
		if n > 0 && shown[n-1] < i-1 {
			lines = append(lines, "…")
		}
		c, to := &calls[i], event.Callee(h, &calls[i])
		at := scenario.Span(clock.Duration(time.Duration(c.At).Round(time.Millisecond)))
		lines = append(lines, fmt.Sprintf("%s%s at %s: %s → %s%s", h.Scenario.Clients[c.Client].Name, clauseIf(to != first, " to "+to.Name),
			at, c.Text, cmp.Or(c.Reply, "no reply"), clauseIf(c.Site != "", " ("+c.Site+")")))
	}
	writeList(w, first.Name+":", lines)
}

// telling returns the numbers of some calls, in order: those around the first aimed fault, repetitions of the one that it
// has struck, the last ones, and the last of a client that has called p.Fatalf.
func (o *Outcome) telling(calls []history.Call) (shown []int) {
	h := o.History
	add := func(most int, order iter.Seq2[int, history.Call], wanted func(int, history.Call) bool) {
		for i, c := range order {
			if most > 0 && wanted(i, c) {
				shown, most = append(shown, i), most-1
			}
		}
	}
	last := 6
	if struck := slices.IndexFunc(calls, func(c history.Call) bool { return len(h.Strikes) > 0 && c.Step > h.Strikes[0].Step }); struck >= 0 {
		last = 2
		add(5, slices.All(calls), func(i int, _ history.Call) bool { return i >= struck-1 }) // with the read before it
		add(2, slices.All(calls), func(i int, c history.Call) bool { return i > struck && c.Text == calls[struck].Text })
	}
	add(last, slices.Backward(calls), func(int, history.Call) bool { return true })
	add(2, slices.Backward(calls), func(_ int, c history.Call) bool {
		return o.Panic != nil && h.Scenario.Clients[c.Client].Name == o.Panic.Process
	})
	slices.Sort(shown)
	return slices.Compact(shown)
}
