package coverage

import (
	"slices"

	"driftlock/redlock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
)

// Work that outlasts its TTL is no bug if its lease is renewed, so several analyzers ask whether the code renews. In Redis,
// a renewal is a command such as PEXPIRE. In another store it is an ordinary write, and only its rhythm shows what it is:
// a client that updates the same row every 3s has a heartbeat.

// renews reports whether a client extends the TTL of a key. Outside of Redis, a write that it repeats on a timer stands
// for that.
func renews(o *outcome.Outcome) bool {
	isExtend := func(e history.Event) bool {
		return e.Kind == history.Executed && e.Op == redlock.OpExtend && e.Status == redlock.Done
	}
	if len(o.Notes.Renewals) > 0 || slices.ContainsFunc(o.History.All, isExtend) { // the notes have only commands of a Redis client
		return true
	}
	return len(o.Verdict.TTLs) == 0 && hasHeartbeat(o.History)
}

// hasHeartbeat reports whether a client repeats a write on a timer.
func hasHeartbeat(h *history.History) bool {
	type write struct {
		client    int
		name, key string
	}
	times := map[write][]int64{}
	for i := range h.Calls {
		c := &h.Calls[i]
		hasSucceeded := c.Trip.Wrote && c.Trip.Error == "" // the retries after a timeout come at regular times too
		if !hasSucceeded || h.Scenario.Clients[c.Client].Host {
			continue
		}
		w := write{c.Client, c.Name, c.Key}
		times[w] = append(times[w], c.At)
		if target.IsPeriodic(times[w]) {
			return true
		}
	}
	return false
}
