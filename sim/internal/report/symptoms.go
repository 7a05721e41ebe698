package report

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/timeline"
)

// This file writes the rows that show how the faults looked to the code, so that a user can recognize them in production:
//
//	Errors:  c1's INCR (counter.go:12) failed at 5s: i/o timeout
//	Logs:    c1 at 5s: retrying after an error

// symptomRows returns the rows "Errors" and "Logs".
func symptomRows(h *history.History, all *timeline.Timeline, dials []findcause.RefusedDial) prose.Rows {
	symptoms := all.Symptoms()

	var failures, logs []string
	for _, r := range symptoms.Failed {
		failures = append(failures, failedRequestLine(h, r))
	}
	for _, dial := range dials {
		failures = append(failures, refusedDialLine(h, dial))
	}
	for _, i := range symptoms.Logs {
		logs = append(logs, logLine(h, i))
	}
	return prose.Rows{
		{Label: "Errors:", Texts: slices.Compact(failures)},
		{Label: "Logs:", Texts: logs, IsVerbatim: true}, // not wrapped, so that a search for a message finds it
	}
}

func failedRequestLine(h *history.History, r *timeline.Request) string {
	line := h.Scenario.Clients[r.Client].Name + "'s " + event.NameOf(r.Call)
	if r.Site != "" {
		line += " (" + r.Site + ")"
	}
	return fmt.Sprintf("%s failed at %s: %s", line, rounded(r.Trip.Failed.At), r.Trip.Error)
}

func refusedDialLine(h *history.History, dial findcause.RefusedDial) string {
	line := h.Scenario.Clients[dial.Client].Name + "'s dial to " + h.Scenario.Place(dial.To)
	if dial.Call != "" {
		line += " for its " + dial.Call
	}
	line += " was refused at " + rounded(dial.At)
	if dial.Times > 1 {
		line += fmt.Sprintf(", as the first of %d", dial.Times)
	}
	return line
}

// logLine returns the beginning of the run's ith log record, on one line.
func logLine(h *history.History, i int) string {
	const maxLength = 300
	record := h.Logs[i]
	text := strings.Join(strings.FieldsFunc(record.Text, unicode.IsControl), " ")
	if !utf8.ValidString(text) {
		text = strconv.Quote(text)
	}
	return fmt.Sprintf("%s at %s: %.*s", h.Scenario.Clients[record.Client].Name, rounded(record.At), maxLength, text)
}

// lostWriteRows returns the row "Lost": the writes that a failover has undone.
func lostWriteRows(o *outcome.Outcome, all *timeline.Timeline) prose.Rows {
	isLost := func(r *timeline.Request) bool { return r.IsLost }
	if !o.Shrinkable() || !slices.ContainsFunc(all.Requests, isLost) {
		return nil
	}
	var lines []string
	for _, r := range o.LostWrites() { // these are fresh copies, so the edits below reach no other row
		r.Checked = false
		for _, command := range r.Transaction {
			command.Rank = 1 // all commands were lost, so show them all
		}
		lines = append(lines, requestLine(o.History, all, r, ""))
	}
	return prose.Rows{prose.RowOf("Lost:", lines...)}
}
