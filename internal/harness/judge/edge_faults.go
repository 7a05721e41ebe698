package judge

import (
	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// This file has the other faults that are aimed at the edge of a lease.

// stepBack sets the holder's wall clock back at the anchor. A holder that keeps its deadline on that clock then works on.
func (e *edge) stepBack(rival clock.Duration, place placement) {
	sc, ok := e.withStep(e.cut, holder, e.done, -pauseTTLs*e.scale)
	if ok && e.plain.last() < rival-e.scale/4 { // the work is short, so let it come just after the rival's
		sc, ok = e.pause(sc, rival+4*e.precision())
	}
	if ok {
		e.run(place(sc))
	}
}

// stepHostsAhead sets the wall clock of each host forward at the anchor. If it keeps the lease on that clock, a rival then
// gets in at once.
func (e *edge) stepHostsAhead() {
	for _, host := range hostsOf(&e.cut) {
		if sc, ok := e.withStep(e.cut, host, e.done, pauseTTLs*e.scale); e.failed == nil {
			startRivals(&sc, e.done, e.healed())
			e.run(sc, ok)
		}
	}
}

// afterLoss makes the first request late with which a holder reacts to the loss of its lease. That is mostly a release.
// It arrives when the holder has got the lease again, and a rival is there.
func (e *edge) afterLoss(spared []string) {
	lost := e.plain.left
	if e.plain.wrote > 0 || lost < e.done+e.scale/2 || e.failed != nil {
		return
	}
	sc, ok := e.outage(e.settings.Lengthen(e.in, lost+(pauseTTLs+1)*e.scale), holder, e.done, lost-1, spared)
	startRivals(&sc, min(lost+2*e.scale, faultsEnd(&sc)), faultsEnd(&sc))
	o := e.run(sc, ok)
	for i := 0; o != nil && i < len(o.History.Calls); i++ {
		c := &o.History.Calls[i]
		if c.Client == holder && clock.Duration(c.At) >= lost && isStrikable(o.History, c) && event.IsRequest(c) {
			t := newTarget(o, i)
			e.run(space.Admit(*e.space, sc, t.aim(scenario.LateRequest, pauseTTLs*e.scale), clock.Duration(c.At)))
			return
		}
	}
}
