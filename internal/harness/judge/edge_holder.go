package judge

import (
	"driftlock/clock"
	"driftlock/internal/model/fault"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// This file finds the last moment at which a holder that is cut off still works.

// A delayed is a scenario in which the holder works as late as one kind of fault can make it.
type delayed struct {
	sc              scenario.Scenario
	last            clock.Duration
	countsFromReply bool // the lease ends later for the holder if the reply is late
}

// A delay returns a scenario in which the holder is held up by some time.
type delay func(by clock.Duration) (_ scenario.Scenario, ok bool)

// latest returns how late the holder works: as it is, after a pause, and after a late reply. With a reason, it may work
// later still.
func (e *edge) latest() (found []delayed, why noMargin) {
	if e.plain.last() > e.done+2*e.scale {
		return nil, neverStops
	}
	found = []delayed{{sc: e.cut, last: e.plain.last()}}
	writes := e.plain.wrote > 0
	if writes || !e.renews { // after a pause inside a section, the holder leaves it late whatever its lease
		var paused delayed
		if paused, why = e.push(e.paused, writes); paused.last > 0 {
			found = append(found, paused)
		}
	}
	if !writes { // a pause excuses sections that overlap, and a late reply does not
		if late, why := e.push(e.replyLate, false); why == "" && late.last > 0 {
			late.countsFromReply = e.renews || len(found) == 1
			found = append(found, late)
		}
	}
	return found, why
}

// push returns the scenario in which a delay makes the holder work the latest, unless it makes no difference. If the
// holder works after any delay, it makes no check after the anchor, and its lease has no edge to aim at.
func (e *edge) push(delay delay, byWrites bool) (best delayed, why noMargin) {
	lastOf := handover.last
	if byWrites {
		lastOf = func(s handover) clock.Duration { return s.wrote }
	}
	plain := lastOf(e.plain)
	stops := func(by clock.Duration) bool {
		sc, ok := delay(by)
		last := lastOf(e.try(sc, ok))
		if last > max(best.last, plain+e.precision()) {
			best = delayed{sc: sc, last: last}
		}
		return last < plain
	}
	slight := e.scale / 100
	if _, ok := delay(slight); !ok {
		return best, noPause
	}
	if stops(slight); best.last == 0 {
		return best, ""
	}
	if !stops(2 * e.scale) {
		return delayed{}, neverStops
	}
	e.bisect(slight, 2*e.scale, stops)
	return best, ""
}

// paused holds up the work by a pause.
func (e *edge) paused(by clock.Duration) (scenario.Scenario, bool) {
	if e.renews {
		return e.pause(e.cut, e.plain.wrote+by)
	}
	return e.pause(e.cut, e.done+by)
}

// pause pauses the holder from the anchor until some time. Of a renewal it must see the reply first, or it would stop at
// its earlier deadline.
func (e *edge) pause(sc scenario.Scenario, until clock.Duration) (scenario.Scenario, bool) {
	withAimed, ok := space.Admit(*e.space, sc, e.target.aim(scenario.PauseBeforeReply, until-e.done), clock.Duration(e.call.At))
	if !ok || !e.renews {
		return withAimed, ok
	}
	lasts := withAimed.Aimed[len(withAimed.Aimed)-1].For // as far as the space allows
	return e.admit(sc, func(sc *scenario.Scenario) {
		sc.Faults = append(sc.Faults, scenario.Fault{Kind: fault.Pause, On: sc.Clients[holder].Name, At: e.done, For: lasts})
	})
}

// replyLate holds up the reply to the anchor.
func (e *edge) replyLate(by clock.Duration) (scenario.Scenario, bool) {
	return space.Admit(*e.space, e.cut, e.target.aim(scenario.LateReply, by), clock.Duration(e.call.At))
}
