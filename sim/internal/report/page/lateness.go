package page

import (
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/scenario"
)

// lateness returns by how much a write has come too late, or nil. That is the margin that the writer lacks.
func lateness(h *history.History, x *invariants.Violation) *span {
	switch {
	case x.Invariant == scenario.StaleWrite && x.Other != nil:
		return &span{x.Other.Granted, x.At}
	case x.Invariant != scenario.LostUpdate:
		return nil
	}
	var lost, last *history.Event
	for i := 0; i < len(h.All) && h.All[i].At <= x.At; i++ {
		if e := &h.All[i]; event.IsWrite(e) && h.Text(event.Resource(e)) == x.Key {
			lost, last = last, e
		}
	}
	if lost == nil || event.ReadStep(lost) == 0 || event.ReadStep(last) == 0 {
		return nil
	}
	if event.ReadStep(lost) < event.ReadStep(last) { // whoever has read first was the holder
		return &span{h.Event(event.ReadStep(last)).At, lost.At}
	}
	return &span{h.Event(event.ReadStep(lost)).At, last.At}
}
