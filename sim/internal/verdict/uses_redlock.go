package verdict

import (
	"slices"

	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/scenario"
)

func (c *Checker) usesRedlock() bool {
	if len(c.callers) == 0 { // no client has asked for a lock, but its steps would ask for ours
		hasSteps := slices.ContainsFunc(c.sc.Clients, func(client scenario.Client) bool { return len(client.Steps) > 0 })
		return hasSteps && len(c.h.Calls) == 0
	}
	callsLocker := false
	for i := range c.h.All {
		e := &c.h.All[i]
		callsLocker = callsLocker || e.Kind == history.Wanted
		usesTransport := e.Kind == history.Sent && e.Op != lockop.OpCommand
		if callsLocker && usesTransport || event.WantsOwnLock(e) {
			return true
		}
	}
	return c.sc.Lock.Kind == scenario.KindFlawed || slices.ContainsFunc(c.h.Calls, c.returnsRedlockToken)
}

// returnsRedlockToken recognises a redlock behind a witness. No other lock makes tokens with a deadline or a fencing token.
func (c *Checker) returnsRedlockToken(call history.Call) bool {
	if call.Name != scenario.CallAcquire {
		return false
	}
	result := &c.h.All[call.Step-1]
	hasDeadline := result.Kind == history.Granted && event.Validity(result) < event.TTL(result)
	return hasDeadline || result.Kind == history.Fenced
}
