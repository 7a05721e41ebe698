package margin

import (
	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/scenario"
)

// FillSlots looks for one holder too many in work that may have several, as under a semaphore. Such work has no margin, because
// a rival gets a free slot at once.
//
// It cuts a holder off, and delays the reply to its grant for as long as the holder tolerates. Then it starts all other
// clients so that they enter just before that holder leaves. If its slot has expired by then, they fill all slots, and the
// run violates an invariant.
func FillSlots(testbed Testbed, c Config) searchplan.Reason {
	v := newEnv(testbed, c)
	b := v.findBaseline(&baselineSpec{seed: 1, holder: c.Holder, clients: c.Clients, participants: holderAlone})
	if b == nil {
		return searchplan.NoFaultFreeWork
	}
	grant, ok := b.grant()
	if !ok {
		return searchplan.NoRequest
	}
	e := &trialRunner{env: v, baseline: b, cutPoint: grant, scale: max(b.sc.Lock.TTL, min(b.work.ttl, v.longestScale(b.sc.Lock.TTL)))}
	last := e.latestWithoutPause()
	switch {
	case !v.mayRun():
		return searchplan.OutOfTime
	case !last.ran:
		return searchplan.RuledOut
	case last.leftAt == 0:
		return searchplan.NoTrace
	}
	enter := last.leftAt - min(e.smallDelay(), (last.leftAt-last.enteredAt)/2)
	lag := b.workBegins - b.sc.Clients[b.holder].Start
	sc, ok := e.scenario(last.trial)
	crowded, isAllowed := e.Admit(sc, func(sc *scenario.Scenario) {
		for _, rival := range b.lateStarters {
			start(sc, []int{rival}, max(e.cut(), enter-sameLag(lag, sc.Clients[b.holder], sc.Clients[rival])))
		}
	})
	return testbed.Once(crowded, ok && isAllowed)
}

// latestWithoutPause returns the trial in which the holder leaves its section the latest, by a late reply to its grant.
func (e *trialRunner) latestWithoutPause() trialResult {
	undelayed := trial{rival: unmovedRivals}
	last := e.runTrial("see how long the holder works when it is cut off", undelayed)
	reply := e.lateReply(e.groups()[0])
	e.bisect(0, e.horizon()-e.cut(), nil, func(by clock.Duration) (bool, clock.Duration) {
		s := e.runTrial("bisect for the longest delay that the holder tolerates", undelayed.with(reply, by))
		if s.leftAt > last.leftAt {
			last = s
		}
		return s.leftAt == 0, never
	})
	return last
}

// sameLag returns how long a rival needs from its start to its work, if the holder has needed some time by its own clock.
func sameLag(lag clock.Duration, holder, rival scenario.Client) clock.Duration {
	return clock.Duration(rival.Clock.Rate.Reached(holder.Clock.Rate.Elapsed(int64(lag))))
}
