package delays

import (
	"fmt"

	"driftlock/redlock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/report/story"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// When a lock stops waiting for slow servers, the history has no event for that. A trace would show an acquire that fails
// for no visible reason. So this file finds the moment from the request and its answers, and adds a line:
//
//	0.050000  c1 has no answer to its acquire from A, B and C after 50ms, the node timeout
//
// The line appears only if the silent servers could still decide the request. If A and B had granted it, or had both
// refused it, C's silence would not matter.

// A timeout is a request to all servers that is undecided when its node timeout ends: no majority has granted it, but
// the servers that have not answered could still make one.
type timeout struct {
	asked  *history.Event
	due    int64    // the true time at which the node timeout ends
	silent []string // the servers that have not answered by then
}

// Timeouts returns a line of a trace for each request that is undecided when its node timeout ends. It leaves out a renewal
// that fails at that instant, because the failure has a line.
func Timeouts(h *history.History) (lines []story.Line) {
	type renewal struct {
		owner history.Text
		at    int64
	}
	hasFailed := map[renewal]bool{}
	for i := range h.All {
		if e := &h.All[i]; e.Kind == history.Unextended {
			hasFailed[renewal{e.Owner, e.At}] = true
		}
	}
	for _, t := range timeoutsOf(h) {
		if hasFailed[renewal{t.asked.Owner, t.due}] {
			continue
		}
		client := h.Scenario.Clients[t.asked.Client].Name
		request := lockop.OpName(t.asked.Op)
		servers := scenario.Names(t.silent)
		waited := event.NodeTimeout(t.asked)
		text := fmt.Sprintf("%s has no answer to its %s from %s after %v, the node timeout", client, request, servers, waited)
		lines = append(lines, story.Line{At: t.due, Text: text})
	}
	return lines
}

// timeoutsOf returns the timeouts of a run, in the order of their requests.
func timeoutsOf(h *history.History) (timeouts []timeout) {
	sc := &h.Scenario
	usesTransport := make([]bool, len(sc.Clients))
	for i := range h.All {
		if e := &h.All[i]; isLockRequest(e) {
			usesTransport[e.Client] = true
		}
	}
	machines := make([]node.Machine, len(sc.Clients))
	for i, c := range sc.Clients {
		machine.Set(&machines[i], c.Clock, sc.Faults, c.Name, nil)
	}
	for i := range h.All {
		e := &h.All[i]
		if e.Kind != history.Asked || event.NodeTimeout(e) <= 0 || !usesTransport[e.Client] {
			continue
		}
		m := &machines[e.Client]
		due := m.Clock(machine.ClockOf(sc, int(e.Client))).Reach(e.At, arith.Later(e.Local, event.NodeTimeout(e)))
		if due > h.End || m.Away.Contains(due) { // a paused client misses even the answers that are on time
			continue
		}
		if t, isUndecided := follow(h, i, due); isUndecided {
			timeouts = append(timeouts, t)
		}
	}
	return timeouts
}

// A wait is what a client knows about one server while it waits for the answer to a request.
type wait struct {
	message     event.Message // that has carried the request; zero while the request is queued
	hasAnswered bool
}

// follow reads the events from the request at an index until its node timeout is due.
func follow(h *history.History, index int, due int64) (_ timeout, isUndecided bool) {
	asked, waits, granted := &h.All[index], make([]wait, len(h.Scenario.Nodes)), 0
	for i := index + 1; i < h.Len() && h.All[i].At <= due; i++ {
		e := &h.All[i]
		if e.Client != asked.Client {
			continue
		}
		if e.At < due && endsWait(h, e, asked) {
			return timeout{}, false
		}
		if e.Node < 0 || int(e.Node) >= len(waits) {
			continue
		}
		w := &waits[e.Node]
		isOfRequest := e.Op == asked.Op && e.Owner == asked.Owner
		switch {
		case !isOfRequest || w.hasAnswered:
		case e.Kind == history.Sent:
			w.message, w.hasAnswered = event.MessageOf(e), event.IsRefused(e)
		case e.Kind == history.Received && event.MessageOf(e) == w.message:
			w.hasAnswered = true
			if e.Status == redlock.Done || e.Status == redlock.Ours {
				granted++
			}
		}
	}
	t := timeout{asked: asked, due: due}
	for i, w := range waits {
		if !w.hasAnswered {
			t.silent = append(t.silent, h.Scenario.Nodes[i].Name)
		}
	}
	majority := len(waits)/2 + 1
	return t, granted < majority && granted+len(t.silent) >= majority
}

// endsWait reports whether an event of a client shows that it no longer waits for the answers to a request.
func endsWait(h *history.History, e, asked *history.Event) bool {
	switch e.Kind {
	case history.Asked, history.Granted, history.Extended, history.Unextended, history.Released:
		return e.Owner == asked.Owner
	case history.Refused: // it has no owner value
		return lockop.Acquires(asked.Op) && event.ProcessOf(e) == event.ProcessOf(asked)
	}
	return event.EndsProgram(&h.Scenario, e)
}
