package report

import (
	"slices"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/timeline"
)

// This file writes the row "Calls" of a report: the few requests that led to the failure, in the order in which they took
// effect.
//
//	Calls:   c1 to A at 0s: SET lock:wallet 1 ex 5 nx → OK (wallet.go:19)
//	         …
//	         c2 to A at 6s: SET lock:wallet 1 ex 5 nx → OK (wallet.go:19)
//	         c1 to A at 6s, called at 2s: DEL lock:wallet → 1 (wallet.go:23)
//
// Package timeline ranks the requests, and request_line.go words each line.

const (
	maxCalls = 12  // about how many requests the row shows
	ellipsis = "…" // stands for what a list leaves out
)

// callRows returns the row "Calls", and the row about advisory locks that belongs with it. It returns nil for a failure that
// no request explains, such as a panic.
func callRows(o *outcome.Outcome, all *timeline.Timeline) prose.Rows {
	switch o.Kind {
	case outcome.Violated, outcome.Fatal, outcome.Found:
	default:
		return nil
	}
	list := callList{failure: o, all: all}
	list.onlyData = o.Kind == outcome.Violated && timeline.HasLock(o.History)

	// If a fencing token is to blame, the requests that produced it explain more than the best-ranked ones.
	list.shown = tokenRequests(o, all)
	if len(list.shown) == 0 {
		list.shown = all.Decisive(maxCalls, list.isRelevant)
	}
	label := list.label()
	calls := prose.Row{Label: label + ":", Texts: list.lines(label)}
	return prose.Rows{calls, advisoryLockRow(o.History, all)}
}

// A callList is the row "Calls" of one failure.
type callList struct {
	failure *outcome.Outcome
	all     *timeline.Timeline  // every request of the run
	shown   []*timeline.Request // those that get a line, in the same order

	// onlyData is set if a run with a lock has violated an invariant. The other rows of the report then describe the lock,
	// so this one keeps to the requests that touch the protected data.
	onlyData bool
}

// isRelevant reports whether a request could help to explain the failure.
func (l callList) isRelevant(r *timeline.Request) bool {
	switch {
	case r.At > l.failure.At():
		return false
	case r.IsQueued(): // the line of its EXEC shows it
		return false
	case l.isToDatabase(r), event.IsToFake(r.Call), r.IsOneWay:
		return true
	case l.onlyData:
		return false
	}
	// A check of the test's own may be about any request, except for those that our lock sends.
	return !r.IsOfLock()
}

func (l callList) isToDatabase(r *timeline.Request) bool {
	return event.IsToStore(l.failure.History, r.Call)
}

// label returns the name of a database if all shown requests go to it, and otherwise "Calls".
func (l callList) label() string {
	if len(l.shown) == 0 || !l.isToDatabase(l.shown[0]) {
		return "Calls"
	}
	database := l.shown[0].To
	if slices.ContainsFunc(l.shown, func(r *timeline.Request) bool { return r.To != database }) {
		return "Calls"
	}
	return l.failure.History.Scenario.Place(database)
}

// lines merges the shown requests with the clients' lock events, and marks where relevant requests are left out.
func (l callList) lines(label string) []string {
	h := l.failure.History
	lockSteps := l.lockSteps() // those that have no line yet
	toShow := l.shown          // likewise

	var lines []string
	for _, r := range l.all.Requests {
		for len(lockSteps) > 0 && lockSteps[0] <= r.Effect().Step {
			lines = append(lines, lockLine(h, lockSteps[0]))
			lockSteps = lockSteps[1:]
		}
		if len(toShow) > 0 && r == toShow[0] {
			lines = append(lines, requestLine(h, l.all, r, label))
			toShow = toShow[1:]
			continue
		}
		if !l.isRelevant(r) || event.IsPing(r.Call) {
			continue
		}
		// Before the first line and after the last, only a SQL statement is worth a mark. It may belong to the same
		// transaction as a line that is shown.
		isBetweenLines := len(lines) > 0 && len(toShow) > 0
		if isBetweenLines || l.isToDatabase(r) {
			lines = appendEllipsis(lines)
		}
	}
	for _, step := range lockSteps {
		lines = append(lines, lockLine(h, step))
	}
	if slices.Equal(lines, []string{ellipsis}) {
		return nil
	}
	return lines
}

// lockSteps returns the steps of the run at which the failing client and its rival got, lost or released a lock.
func (l callList) lockSteps() []int {
	if l.failure.Violation != nil && l.failure.OfTheLock() {
		return nil // the rows about the leases have them
	}
	return l.all.LockSteps()
}

// appendEllipsis appends an ellipsis, unless the list ends with one.
func appendEllipsis(list []string) []string {
	if len(list) > 0 && list[len(list)-1] == ellipsis {
		return list
	}
	return append(list, ellipsis)
}
