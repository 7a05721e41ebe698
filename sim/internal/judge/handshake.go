package judge

import (
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// A saved failure can pass although its bug is intact, only because the lock has to dial in this run. Say the file pauses
// c1 before the reply to its acquire. That pause begins as soon as the call has sent something:
//
//	with a connection  c1 sends SET, and is paused. The key expires during the pause, which shows the bug
//	without one        c1 sends its handshake, and is paused. It sends SET only afterwards, so the run passes
//
// The file doesn't record whether the lock had a connection. So the scenario runs as it is first. If it passes, this file
// makes a variant that aims the pause at the SET itself.

// wasFailure reports whether a scenario was saved from a run that failed.
func wasFailure(sc *scenario.Scenario) bool {
	return sc.SavedBy > 0 || sc.Expect != nil && !sc.Expect.OK
}

// pausedAfterHandshake moves the pauses of a saved failure from the calls of a lock to their first commands for the key.
// It returns that variant, or nil if there is no pause to move.
func (n nearMiss) pausedAfterHandshake() (variants []scenario.Scenario) {
	o := n.run
	expectsPass := o.Scenario.Expect != nil && o.Scenario.Expect.OK
	if !wasFailure(&o.Scenario) || expectsPass || o.IsAccepted() {
		return nil
	}
	sc := o.Scenario.Clone()
	for _, s := range o.History.Injections {
		if s.Kind != fault.PauseBeforeReply || !event.IsOfLock(s.Call) {
			continue
		}
		if command := firstCommand(o.History, s); command != nil && command.At > int64(s.From) {
			a := &sc.Aimed[s.Index]
			a.Call, a.Key, a.From, a.Nth = command.Name, command.Key, s.From, 0
			variants = []scenario.Scenario{sc} // it shares the aimed faults, so it gets the later edits too
		}
	}
	return variants
}

// firstCommand returns the first Redis command that a fault's client has sent for its key since the injection, or nil.
func firstCommand(h *history.History, s history.Injection) *history.Call {
	i := slices.IndexFunc(h.Calls, func(c history.Call) bool {
		isOfClient := h.Scenario.Clients[c.Client].Name == s.On
		return isOfClient && c.IsCommand() && c.Key == s.Key && c.Step > s.Step
	})
	if i < 0 {
		return nil
	}
	return &h.Calls[i]
}
