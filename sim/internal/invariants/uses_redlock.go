package invariants

import (
	"slices"

	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// usesRedlock reports whether the clients have used the lock of package redlock.
func usesRedlock(h *history.History, isLockWanted bool) bool {
	if !isLockWanted { // no client has asked for a lock, but its steps would ask for ours
		hasSteps := slices.ContainsFunc(h.Scenario.Clients, func(c scenario.Client) bool { return len(c.Steps) > 0 })
		return hasSteps && len(h.Calls) == 0
	}
	callsLocker := false
	for i := range h.All {
		e := &h.All[i]
		callsLocker = callsLocker || e.Kind == history.Wanted
		usesTransport := e.Kind == history.Sent && e.Op != lockop.OpCommand
		if callsLocker && usesTransport || event.WantsOwnLock(e) {
			return true
		}
	}
	isOfRedlock := func(call history.Call) bool { return returnsRedlockToken(h, call) }
	return h.Scenario.Lock.Kind == scenario.KindFlawed || slices.ContainsFunc(h.Calls, isOfRedlock)
}

// returnsRedlockToken recognises a redlock behind a witness. No other lock makes tokens with a deadline or a fencing token.
func returnsRedlockToken(h *history.History, call history.Call) bool {
	if call.Name != scenario.CallAcquire {
		return false
	}
	result := &h.All[call.Step-1]
	hasDeadline := result.Kind == history.Granted && event.Validity(result) < event.TTL(result)
	return hasDeadline || result.Kind == history.Fenced
}
