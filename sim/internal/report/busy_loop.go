package report

import (
	"cmp"
	"fmt"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
)

// A client is in a busy loop if it makes the same request busyRequests times within busyWithin.
const (
	busyRequests = 2000
	busyWithin   = 10 * time.Second
)

// BusyLoop describes the busy loop of a run, with its line and its rate. It returns "" if there is none.
func BusyLoop(o *outcome.Outcome) string {
	loop, line := requestLoop(o.History)
	if loop == nil && o.Notes.Loop != nil {
		loop = o.Notes.Loop
		line = callsite.InnermostLine(callsite.Parse(loop.Trace))
	}
	if loop == nil {
		return ""
	}
	rate := fmt.Sprintf("%d times while no time passed", loop.Times)
	if loop.Within > 0 {
		rate = fmt.Sprintf("%d times a second", arith.RoundNearest(int64(loop.Times)*int64(time.Second)/int64(loop.Within), 2))
	}
	return fmt.Sprintf("%s is in a busy loop%s, which %s %s. That makes each run slow: let the loop sleep.",
		loop.Machine, prose.If(line != "", " at "+line), loop.Does, rate)
}

// requestLoop returns the first busy loop of requests, or nil.
func requestLoop(h *history.History) (_ *callsite.Loop, line string) {
	if h == nil || len(h.Calls) < busyRequests {
		return nil, ""
	}
	type request struct {
		client    int
		name, key string
	}
	sentAt, lines := map[request][]int64{}, map[request]string{}
	for i := range h.Calls {
		c := &h.Calls[i]
		if !event.IsRequest(c) || i > 0 && c.Step == h.Calls[i-1].Step { // a pipeline counts once
			continue
		}
		q := request{c.Client, c.Name, c.Key}
		times := append(sentAt[q], c.At)
		sentAt[q], lines[q] = times, cmp.Or(c.Site, lines[q])
		if len(times) < busyRequests {
			continue
		}
		if within := time.Duration(c.At - times[len(times)-busyRequests]); within < busyWithin {
			client := h.Scenario.Clients[c.Client].Name
			return &callsite.Loop{Machine: client, Does: "sent " + event.NameOf(c), Times: busyRequests, Within: within}, lines[q]
		}
	}
	return nil, ""
}
