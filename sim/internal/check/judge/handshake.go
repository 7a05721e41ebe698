package judge

import (
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/scenario"
)

// wasFailure reports whether a scenario was saved from a run that failed.
func wasFailure(sc *scenario.Scenario) bool {
	return sc.SavedBy > 0 || sc.Expect != nil && !sc.Expect.OK
}

// pausedAfterHandshake moves the pauses of a saved failure from the calls of a lock to their first commands.
//
// A pause before the reply to an acquire begins as soon as the call has sent something. If the lock had a connection when
// the file was saved, that was its SET. If it has to dial in this run, the pause is over before the key exists. The file
// does not tell which it was, so it runs as it is first.
func (n nearMiss) pausedAfterHandshake() (variants []scenario.Scenario) {
	o := n.run
	expectsPass := o.Scenario.Expect != nil && o.Scenario.Expect.OK
	if !wasFailure(&o.Scenario) || expectsPass || o.IsAccepted() {
		return nil
	}
	sc := o.Scenario.Clone()
	for _, s := range o.History.Strikes {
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

// firstCommand returns the first Redis command that the client of a strike has sent for its key from then on, or nil.
func firstCommand(h *history.History, s history.Strike) *history.Call {
	i := slices.IndexFunc(h.Calls, func(c history.Call) bool {
		isOfClient := h.Scenario.Clients[c.Client].Name == s.On
		return isOfClient && c.IsCommand() && c.Key == s.Key && c.Step > s.Step
	})
	if i < 0 {
		return nil
	}
	return &h.Calls[i]
}
