// Package delays finds the late messages and the timeouts of the locks that use Process.Lock or Process.Transport. A
// history has no events for them, so they are derived from when messages left and arrived.
package delays

import (
	"fmt"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/report/story"
)

// LateMessages returns a line of a trace for each request or answer that takes more than half of the node timeout. One
// such message in each direction is enough for a timeout. A line has the step at which its message leaves.
func LateMessages(h *history.History) (lines []story.Line) {
	timeouts := map[int16]int64{}          // of each client's last request
	requests := map[event.Message]string{} // what each message asks for; of a batch, its last request
	for i := range h.All {
		e := &h.All[i]
		switch {
		case e.Kind == history.Asked:
			timeouts[e.Client] = int64(event.NodeTimeout(e))
			continue
		case isLockRequest(e):
			requests[event.MessageOf(e)] = lockop.OpName(e.Op)
		case e.Kind != history.Answered:
			continue
		}
		request, timeout := requests[event.MessageOf(e)], timeouts[e.Client]
		if request != "" && timeout > 0 && travelTime(e) > timeout/2 {
			lines = append(lines, story.Line{Step: i + 1, At: e.At, Text: describeLate(h, e, request)})
		}
	}
	return lines
}

// isLockRequest reports whether the simulator's transport sends a request with an event.
func isLockRequest(e *history.Event) bool { return e.Kind == history.Sent && e.Op != lockop.OpCommand }

// travelTime returns how long the message takes that departs with an event. It is negative if the message never arrives.
func travelTime(e *history.Event) int64 { return event.Arrival(e) - e.At }

func describeLate(h *history.History, e *history.Event, request string) string {
	client, server := h.Scenario.Clients[e.Client].Name, h.Scenario.Place(int(e.Node))
	took := arith.Near(travelTime(e), travelTime(e))
	if e.Kind == history.Answered {
		return fmt.Sprintf("%s's answer to %s's %s takes %v", server, client, request, took)
	}
	return fmt.Sprintf("%s's %s takes %v to reach %s", client, request, took, server)
}
