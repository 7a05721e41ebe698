package judge

import (
	"fmt"
	"strings"
	"time"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// Code that retries without a pause floods a server just when that server is in trouble. No invariant notices that, so
// this file reports it as retry-storm. Say Redis answers with errors, a round trip takes 2ms, and c1 loops until its GET
// succeeds. A second later the same request has failed 500 times, and no timer has woken c1 in between.
//
// A loop that sleeps after each error has a timer in each round, and is not reported. Neither are 500 requests that are
// sent at the same instant, because those are a burst and no loop.

// stormRounds is how often one request must fail. A loop that backs off has a timer in each round, so the rounds count only if
// timers have woken the machine in fewer than half of them.
const stormRounds = 500

// stormTime is the longest that those rounds may take. A slower loop waits for something else, such as a blocking read or its users.
const stormTime = 25 * time.Second

// retryStorm finds a loop that repeats a failing request at once, however many other requests a round has. It needs full
// simulation, because only that sees all timers.
func (j Judge) retryStorm(o *outcome.Outcome) []outcome.Finding {
	h := o.History
	if len(h.Calls) < stormRounds || !runtimehook.Enabled() {
		return nil
	}
	type request struct {
		client int
		text   string
	}
	failures := map[request][]*history.Call{}
	for i := range h.Calls {
		c := &h.Calls[i]
		isInPipeline := i > 0 && c.Step == h.Calls[i-1].Step
		if isInPipeline || c.Trip.IsAside || !hasFailed(h, c) {
			continue
		}
		if h.Scenario.Clients[c.Client].Host || c.At >= int64(o.Scenario.Until) {
			continue
		}
		q := request{c.Client, event.Brief(c)}
		failures[q] = append(failures[q], c)
		if len(failures[q]) < stormRounds {
			continue
		}
		first := failures[q][len(failures[q])-stormRounds]
		took := time.Duration(c.At - first.At)
		if isBurst := took == 0; !isBurst && took <= stormTime && 2*(c.Trip.Timers-first.Trip.Timers) < stormRounds {
			return []outcome.Finding{stormOf(h, failures[q], took)}
		}
	}
	return nil
}

// hasFailed reports whether a request has got an error, or an answer that asks the client to come back later.
func hasFailed(h *history.History, c *history.Call) bool {
	switch {
	case c.Result == history.Errored || c.Result == history.Postponed || c.Trip.Error != "":
		return true
	case event.IsToStore(h, c):
		return strings.HasPrefix(c.Reply, "ERROR")
	}
	isHTTP := c.ToPeer && c.Name != scenario.CallSend
	return isHTTP && (strings.HasPrefix(c.Reply, "50") || strings.HasPrefix(c.Reply, "429 "))
}

func stormOf(h *history.History, failures []*history.Call, within time.Duration) outcome.Finding {
	last, line := failures[len(failures)-1], ""
	for _, c := range failures { // a random run has the lines of only a few calls
		line = max(line, c.Site)
	}
	text := fmt.Sprintf("%s has sent %.60q%s %d times within %v without waiting for a timer, and it has failed each time",
		h.Scenario.Clients[last.Client].Name, last.Text, prose.If(line != "", " at "+line), stormRounds, within.Round(time.Millisecond))
	return outcome.Finding{Name: rules.RetryStorm, Text: text, Advice: "back off after an error", At: last.At}
}
