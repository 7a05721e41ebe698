package aim

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/fault"
	"driftlock/sim/scenario"
)

// This file delays the requests of a rival. One that goes by its own clock may get in earlier for that: it counts from before a
// request that arrives late, or acts on a late reply that a renewal has outdated.

// delaysRivals reports whether the measurement with a seed does so. Each second one is enough to confirm what it finds.
func delaysRivals(seed uint64) bool { return seed%2 == 0 }

// delayRival tries each of the first distinct requests of the earliest rival late, and its reply, for as long as the code
// tolerates. If the lease is known to be trusted for too long, a rival that gets in at once may only be its previous holder, and
// does not count.
func (e *edge) delayRival(best *arrival, isTrustedTooLong bool) {
	const most = 3
	if best.knob == nil || !e.alone || e.isOnRequest() || !e.sight(best.unpaused.trial).made {
		return
	}
	rival := e.rivals[0]
	started := e.run.Scenario.Clients[rival].Start
	requests := slices.DeleteFunc(e.run.distinctRequests(rival, 0), func(t Target) bool { return t.at() > best.unpaused.begins })
	for _, q := range requests[:min(len(requests), most)] {
		longest := e.toleratedDelay(best.unpaused.trial, &q)
		for _, t := range e.delayedRivals(*best, &q, q.at()-started, longest) {
			s := e.sight(t)
			if isTrustedTooLong && e.isAtOnce(s.begins) {
				continue
			}
			if s.begins < best.begins-e.nudge()/2 && s.last() >= best.last()-e.nudge() {
				e.hastenFurther(best, s)
			}
		}
	}
}

// toleratedDelay returns for how long the rival of a trial waits for the reply to a request, up to the length of the lease.
func (e *edge) toleratedDelay(t trial, q *Target) clock.Duration {
	t.rival.late = q.Aim(fault.LateReply, e.scale)
	if !e.sight(t).made {
		return 0
	}
	return cmp.Or(e.run.waitFor(q, e.scale), e.scale)
}

// delayedRivals returns the trials in which a delay can help a rival, which sends the request some time after its start.
func (e *edge) delayedRivals(best arrival, q *Target, afterStart, longest clock.Duration) (trials []trial) {
	add := func(kind scenario.AimedKind, sent, by clock.Duration) {
		t := best.knob(best.at - e.nudge())
		t.rival.starts[0], t.rival.late = sent-afterStart, q.Aim(kind, by)
		t.rival.late.From = max(0, sent-e.settling())
		if sent >= afterStart && by > e.nudge() {
			trials = append(trials, t)
		}
	}
	early := min(longest, e.cut()-afterStart)
	add(fault.LateRequest, e.cut()-early, early)                                            // it arrives just after the anchor
	add(fault.LateReply, e.began-e.settling(), min(longest, best.begins-e.began-e.nudge())) // it has the state before the anchor
	add(fault.LateRequest, q.at()-longest-e.nudge(), longest)                               // these two end just before the rival would get in
	add(fault.LateReply, q.at()-longest-e.nudge(), longest)
	return trials
}

// hastenFurther turns the knobs of a trial in which a delay has let the rival in earlier.
func (e *edge) hastenFurther(best *arrival, s sighting) {
	late, started := s.rival.late, s.rival.starts[0]
	ending := func(at clock.Duration) trial {
		t := s.trial
		t.rival.late.For = at - late.From
		return t
	}
	shifting := func(at clock.Duration) trial {
		t := s.trial
		t.rival.starts[0], t.rival.late.From = at, max(0, late.From+at-started)
		return t
	}
	end := late.From + late.For
	e.adopt(best, arrival{sighting: s, at: end}, ending, false)
	e.turn(best, ending, late.From, end, s.begins-end, nil)
	e.turn(best, shifting, 0, started, s.begins-started, nil)
	unpaused := best.trial
	unpaused.rival.pause = scenario.Fault{}
	if natural := e.sight(unpaused); natural.begins < best.unpaused.begins {
		best.unpaused = natural
	}
	if !best.prompt {
		e.wakeRivals(best, e.rivals[:1], max(end, e.cut())+2*e.settling(), nil)
	}
}
