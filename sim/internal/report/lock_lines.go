package report

import (
	"fmt"
	"slices"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/internal/report/story"
	"driftlock/sim/scenario"
)

// lockLine describes the lock event at a step of the run:
//
//	c1 at 2s: gets the lock on "orders" for 9.898s, with fencing token 7 (orders.go:31)
func lockLine(h *history.History, step int) string {
	e := h.Event(step)
	key := h.Text(e.Key)

	var text string
	switch e.Kind {
	case history.Granted:
		text = fmt.Sprintf("gets the lock on %q", key) + validFor(&e) + callDetails(h, step, scenario.CallAcquire)
	case history.Refused:
		reason := story.WithoutCall(h.Text(e.Note), key)
		text = fmt.Sprintf("does not get the lock on %q: %s", key, reason) + callDetails(h, step, scenario.CallAcquire)
	case history.Extended:
		text = fmt.Sprintf("last extends its lock on %q", key) + validFor(&e)
	case history.Lost:
		text = fmt.Sprintf("learns that it lost its lock on %q", key)
	case history.Releasing:
		text = fmt.Sprintf("releases its lock on %q", key) + callDetails(h, step, scenario.CallRelease)
	}
	return fmt.Sprintf("%s at %s: %s", h.Scenario.Clients[e.Client].Name, rounded(e.At), text)
}

// validFor returns a text such as " for 9.898s", or "" for a lock without a deadline.
func validFor(e *history.Event) string {
	if event.Deadline(e) == scenario.Never {
		return ""
	}
	return " for " + rounded(int64(event.Validity(e)))
}

// callDetails finds the call of Acquire or Release to which the event at a step belongs. It returns the call's fencing token
// and its line of code, as far as they are known.
func callDetails(h *history.History, step int, method string) string {
	e := h.Event(step)
	key := h.Text(e.Key)
	i := slices.IndexFunc(h.Calls, func(c history.Call) bool {
		return c.Step >= step && c.Client == int(e.Client) && c.Name == method && c.Key == key
	})
	if i < 0 {
		return ""
	}
	call := h.Calls[i]

	var text string
	if result := h.Event(call.Step); result.Kind == history.Fenced {
		text += fmt.Sprint(", with fencing token ", event.FencingToken(&result))
	}
	if call.Site != "" {
		text += " (" + call.Site + ")"
	}
	return text
}

// advisoryLockRow returns the row "Locks": the SQL sessions that hold an advisory lock at the time of the failure.
func advisoryLockRow(h *history.History, all *timeline.Timeline) prose.Row {
	var texts []string
	for _, r := range all.AdvisoryLocks() {
		texts = append(texts, fmt.Sprintf("%s still has the lock that it took on %s at %s: %s%s",
			all.Sender(r), h.Scenario.Place(r.To), rounded(r.Served.At), r.Text, callSite(r)))
	}
	return prose.RowOf("Locks:", slices.Compact(texts)...)
}
