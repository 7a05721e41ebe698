package aim

import (
	"driftlock/clock"
	"driftlock/internal/harness/target"
	"driftlock/internal/model/event"
	"driftlock/internal/model/fault"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// This file aims at a known call in a new state. A refund whose reply is lost does harm only after a payment, although it is
// the same call without one. The search can't see the state, so it goes by the calls that came before.

// A sequence is a call with up to two predecessors. They are the last writes to its key by any client, or else the last calls
// of its goroutine.
type sequence struct {
	tier  tier
	calls [3]uint64
}

// halfDone reports whether a kind of fault leaves work half done, or makes the code repeat it.
func halfDone(kind fault.AimedKind) bool {
	return kind.Name == fault.LostReply || kind.Name == fault.CrashAfter
}

// planSequences plans such faults at each call of a run that has new predecessors.
func (s *Search) planSequences(r *target.Run, scale *timeScale) {
	type goroutine struct {
		client int
		root   uint64
	}
	x := &s.explorer
	if x.sequences == nil {
		x.sequences = map[sequence]bool{}
	}
	writes, calls := map[string][2]uint64{}, map[goroutine][2]uint64{}
	for n := range r.History.Calls {
		c := &r.History.Calls[n]
		if !target.IsStrikable(r.History, c) || event.IsPing(c) || clock.Duration(c.At) >= target.FaultsEnd(&r.Scenario) {
			continue
		}
		id := x.withKnownKey(r, r.IDOf(n))
		caller, own := goroutine{c.Client, r.Notes.Call(n).Caller.Root}, id.Hash()
		byKey := sequence{afterOtherWrites, [3]uint64{writes[c.Key][0], writes[c.Key][1], own}}
		byCaller := sequence{afterOtherCalls, [3]uint64{calls[caller][0], calls[caller][1], own}}
		calls[caller] = [2]uint64(byCaller.calls[1:])
		if !mayWrite(r.History, c) {
			continue
		}
		writes[c.Key] = [2]uint64(byKey.calls[1:])
		for _, q := range []sequence{byKey, byCaller} {
			if !x.sequences[q] {
				x.sequences[byKey], x.sequences[byCaller] = true, true
				s.planFaults(plannedCallAt(r, n, id, scale), q.tier, halfDone)
			}
		}
	}
}

// mayWrite reports whether a call may have changed something. Only Redis and stores tell.
func mayWrite(h *history.History, c *history.Call) bool {
	return c.Trip.Wrote || !c.IsCommand() && !event.IsToStore(h, c) && c.Name != scenario.CallRead
}
