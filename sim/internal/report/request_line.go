package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/outcome/timeline"
)

// requestLine describes one request of a run:
//
//	c1 to A at 6s, called at 2s: DEL lock:wallet → 1 (wallet.go:23) ← then the check failed
//
// It leaves out the receiver if that is the label of the line's row.
func requestLine(h *history.History, all *timeline.Timeline, r *timeline.Request, label string) string {
	line := all.Sender(r)
	if receiver := h.Scenario.Place(r.To); receiver != label {
		line += " to " + receiver
	}
	line += " at " + requestTimes(r)
	if r.IsAmbiguous { // the sender was serving several requests, so say which one this is for
		line += fmt.Sprintf(", for %s's %s", h.Scenario.Clients[r.For.Client].Name, r.For.Text)
	}
	line += ": " + requestAndReply(all, r) + callSite(r)
	if precedesFailure(r) {
		line += " ← then the check failed"
	}
	return line
}

// requestTimes says when a request took effect. It adds when the code made the call, and when the request left the machine,
// if those were much earlier.
func requestTimes(r *timeline.Request) string {
	text := rounded(r.Effect().At)
	if r.LeftLate() {
		text += ", called at " + rounded(r.At)
	}
	switch {
	case r.IsLate():
		text += ", sent at " + rounded(r.Left)
	case r.HasWaited(): // it is meant to wait, as BLPOP is
		text += ", waiting since " + rounded(r.Left)
	}
	return text
}

// requestAndReply returns a text such as "DEL lock:wallet → 1".
func requestAndReply(all *timeline.Timeline, r *timeline.Request) string {
	if r.IsOneWay {
		return r.WithFate() // a message has no reply, so say whether it arrived
	}
	request := r.Text
	switch {
	case r.Transaction != nil:
		request = transactionText(all, r.Transaction)
	case r.IsCommand(): // a SQL statement is shortened already
		request = all.Excerpt(request)
	}

	reply := r.Reply
	if r.IsCommand() && r.Result == history.Succeeded {
		reply = all.Excerpt(reply)
	}
	switch {
	case reply != "":
	case r.Blocks:
		reply = "still waiting"
	default:
		reply = "no reply"
	}
	return request + " → " + reply + r.Trip.Effect.OfScript() // such as " [changed nothing]"
}

// transactionText joins the commands from MULTI to EXEC, with an ellipsis for those that don't matter to the failure.
func transactionText(all *timeline.Timeline, commands []*timeline.Request) string {
	var texts []string
	for _, command := range commands {
		if command.Rank > 0 {
			texts = append(texts, all.Excerpt(command.Text))
		} else {
			texts = appendEllipsis(texts)
		}
	}
	return strings.Join(texts, "; ")
}

// precedesFailure reports whether a check failed right after the request, or after a command of its transaction.
func precedesFailure(r *timeline.Request) bool {
	if r.Transaction == nil {
		return r.Checked
	}
	return slices.ContainsFunc(r.Transaction, func(command *timeline.Request) bool { return command.Checked })
}

// callSite returns a text such as " (wallet.go:23)", or "" if the line of code is not known.
func callSite(r *timeline.Request) string {
	if r.Site == "" {
		return ""
	}
	return " (" + r.Where() + ")"
}

// rounded prints nanoseconds to the nearest millisecond, as in "1.25s".
func rounded(ns int64) string {
	return arith.Span(clock.Duration(time.Duration(ns).Round(time.Millisecond)))
}
