package margin

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// This file delays the requests of a rival. One that goes by its own clock may get in earlier for that: it counts from
// before a request that arrives late, or acts on a late reply that a renewal has outdated.

// delaysRivals reports whether the trials of a seed delay the rival. Each second seed is enough to confirm what it finds.
func delaysRivals(seed uint64) bool { return seed%2 == 0 }

// delayRival tries each of the first distinct requests of the earliest rival late, and its reply, for as long as the code
// tolerates. If the lease is known to be trusted for too long, a rival that gets in at once may only be its previous
// holder, and does not count.
func (e rivalSearch) delayRival(best *rivalEntry, isTrustedTooLong bool) {
	const most = 3 // requests. Each costs five trials, and a later one seldom starts the rival's count of the lease
	if best.trialAt == nil || !e.alone || e.isOnRequest() {
		return
	}
	if !e.runTrial("list the requests of the rival", best.unpaused.trial).ran {
		return
	}
	rival := e.rivals[0]
	started := e.lastRun.Scenario.Clients[rival].Start
	isDuringWork := func(t target.Target) bool { return t.SentAt() > best.unpaused.rivalEnters }
	requests := slices.DeleteFunc(e.lastRun.DistinctRequests(rival, 0), isDuringWork)
	for _, q := range requests[:min(len(requests), most)] {
		longest := e.toleratedDelay(best.unpaused.trial, &q)
		for _, t := range e.delayedRivals(*best, &q, q.SentAt()-started, longest) {
			s := e.runTrial("see whether a delay lets the rival in earlier", t)
			if isTrustedTooLong && e.isAtOnce(s.rivalEnters) {
				continue
			}
			if s.rivalEnters < best.rivalEnters-e.smallDelay()/2 && s.holderExits() >= best.holderExits()-e.smallDelay() {
				e.bisectDelayedRival(best, s)
			}
		}
	}
}

// toleratedDelay returns for how long the rival of a trial waits for the reply to a request, up to the length of the lease.
func (e rivalSearch) toleratedDelay(t trial, q *target.Target) clock.Duration {
	t.rival.late = q.Aim(fault.LateReply, e.scale)
	if !e.runTrial("see how long the rival waits for a reply", t).ran {
		return 0
	}
	return cmp.Or(e.lastRun.WaitFor(q, e.scale), e.scale)
}

// delayedRivals returns the trials in which a delay can help a rival, which sends the request some time after its start.
func (e rivalSearch) delayedRivals(best rivalEntry, q *target.Target, afterStart, longest clock.Duration) (trials []trial) {
	add := func(kind scenario.AimedKind, sent, by clock.Duration) {
		t := best.trialAt(best.at - e.smallDelay())
		t.rival.starts[0], t.rival.late = sent-afterStart, q.Aim(kind, by)
		t.rival.late.From = max(0, sent-e.connectTime())
		if sent >= afterStart && by > e.smallDelay() {
			trials = append(trials, t)
		}
	}
	early := min(longest, e.cut()-afterStart)
	// The request arrives just after the cut point.
	add(fault.LateRequest, e.cut()-early, early)
	// The reply has the state before the cut point.
	add(fault.LateReply, e.firstSent-e.connectTime(), min(longest, best.rivalEnters-e.firstSent-e.smallDelay()))
	// These two delays end just before the rival would get in.
	add(fault.LateRequest, q.SentAt()-longest-e.smallDelay(), longest)
	add(fault.LateReply, q.SentAt()-longest-e.smallDelay(), longest)
	return trials
}

// bisectDelayedRival bisects for the length and the time of a delay that has let the rival in earlier.
func (e rivalSearch) bisectDelayedRival(best *rivalEntry, s trialResult) {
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
	e.keepIfEarlier(best, rivalEntry{trialResult: s, at: end}, ending, false)
	e.bisectRival(best, ending, late.From, end, s.rivalEnters-end, nil)
	e.bisectRival(best, shifting, 0, started, s.rivalEnters-started, nil)
	unpaused := best.trial
	unpaused.rival.pause = scenario.Fault{}
	natural := e.runTrial("see whether the delayed rival needs its pause", unpaused)
	if natural.rivalEnters < best.unpaused.rivalEnters {
		best.unpaused = natural
	}
	if !best.isPrompt {
		e.wakeRivals(best, e.rivals[:1], max(end, e.cut())+2*e.connectTime(), nil)
	}
}
