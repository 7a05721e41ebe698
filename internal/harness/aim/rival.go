package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/internal/model/fault"
	"driftlock/sim/scenario"
)

// This file finds the first moment at which a rival can begin the work, while the holder is cut off.

// A knob makes a rival ask at some time, or a fixed time after that.
type knob func(at clock.Duration) trial

// An arrival is the earliest rival so far.
type arrival struct {
	sighting
	unpaused sighting // the earliest that needs no pause of a rival, which would excuse an overlap

	// prompt says that the rival began as soon as it asked, and did not get in when it asked a little earlier. Otherwise it
	// may have waited for a timer of its own.
	prompt bool

	// isAtEdge says that the rival was refused when it asked a little earlier, however long it needs to get to its request.
	isAtEdge bool

	due clock.Duration // when a rival that asks on a schedule of its wall clock is due, around the grant; 0: it has none

	knob knob // nil: nothing has moved it
	at   clock.Duration
}

// earliest returns the earliest rival in each way in which the lease can end: it runs out, or a machine that has made a
// promise forgets that. Guesses are lengths of the lease.
func (e *edge) earliest(plain sighting, guesses []clock.Duration) arrival {
	best := e.earliestAfter(plain, guesses)
	for _, ending := range e.endings() {
		if best.knob != nil && !e.hastens(ending, best) {
			continue
		}
		ended := plain
		ended.ending = ending
		if !e.alone {
			ended = e.sight(ended.trial)
		}
		if found := e.earliestAfter(ended, guesses); found.begins < best.begins-e.precision() {
			best = found
		}
	}
	asksAtStart := best.prompt && best.begins-best.rival.starts[0] <= e.soon()
	if len(e.latecomers) > 0 && !asksAtStart && !e.isOnRequest() {
		e.wakeScheduledRival(&best, trial{rival: absent, ending: best.ending}, guesses)
	}
	return best
}

// hastens reports whether a rival gets in earlier after an ending: a little, or at once.
func (e *edge) hastens(ending scenario.Fault, best arrival) bool {
	trials := []trial{best.knob(best.at - e.nudge())}
	for _, rival := range rivals(&e.sc, e.holder) {
		if from, ok := e.eagerFrom(rival); ok {
			trials = append(trials, e.waking(trial{rival: absent}, rival, from)(e.cut()+e.settling()))
		}
	}
	return slices.ContainsFunc(trials, func(t trial) bool {
		t.ending = ending
		return e.sight(t).begins <= best.begins-e.nudge()/2
	})
}

// eagerFrom returns when a pause of a peer may begin so that its timers are overdue at the cut. The holder must not need it.
func (e *edge) eagerFrom(rival int) (_ clock.Duration, ok bool) {
	from := max(1, e.cut()-e.scale)
	isAllowed := e.settings.ShortestPause <= e.cut()-from && e.beyond()-from <= e.settings.LongestPause
	return from, isAllowed && slices.Contains(e.outsiders, e.sc.Clients[rival].Name)
}

// endings returns the faults that may make a machine forget what it has answered. A Redis server has none: the space
// keeps one that has lost keys away until they have expired.
func (e *edge) endings() (faults []scenario.Fault) {
	for _, client := range e.promisers() {
		c := e.sc.Clients[client]
		if e.mayRestart(c) {
			faults = append(faults, scenario.Fault{Kind: fault.Crash, On: c.Name, For: 1})
		}
		if e.settings.Allows(fault.Reset) {
			faults = append(faults, scenario.Fault{Kind: fault.Reset, On: c.Name})
		}
	}
	return faults
}

// promisers returns the clients and hosts that have answered the holder.
func (e *edge) promisers() (clients []int) {
	for _, q := range e.before(e.at) {
		if q.callee >= 0 && !slices.Contains(clients, q.callee) && !slices.Contains(e.outsiders, e.sc.Clients[q.callee].Name) {
			clients = append(clients, q.callee)
		}
	}
	return clients
}

// earliestAfter turns one knob after another, from a trial in which nothing moves the rivals, until one is prompt.
func (e *edge) earliestAfter(natural sighting, guesses []clock.Duration) arrival {
	best := arrival{sighting: natural, unpaused: natural}
	awake := e.cut()
	if len(e.latecomers) > 0 {
		first := starting(best.trial, 0)
		e.turn(&best, first, 0, e.beyond(), e.lag(first, e.beyond()), guesses)
		awake = max(awake, best.at)
	}
	if best.begins == never && e.alone {
		return best
	}
	others := e.rivals
	if len(e.latecomers) > 1 && !best.prompt { // the first may only prepare the way, as a reaper does
		e.turn(&best, starting(best.trial, 1), e.cut(), best.begins, 0, guesses)
	}
	if e.alone {
		others = others[:1]
	}
	if !best.prompt {
		e.wakeRivals(&best, others, awake+e.settling(), guesses)
	}
	return best
}

// wakeRivals pauses each of some rivals, early or halfway. It turns only those knobs after which a rival is the quickest.
func (e *edge) wakeRivals(best *arrival, others []int, awake clock.Duration, guesses []clock.Duration) {
	type choice struct {
		knob
		low, late, lag clock.Duration
	}
	var choices []choice
	unpaused, latest, least := best.trial, min(best.begins, e.beyond()), never
	for _, rival := range slices.Backward(others) { // the outsiders come last in the list, and are the most eager
		froms := []clock.Duration{awake, (awake + latest) / 2}
		if from, ok := e.eagerFrom(rival); ok {
			froms = slices.Insert(froms, 0, from)
		}
		for _, from := range froms {
			c := choice{knob: e.waking(unpaused, rival, from), low: max(e.cut(), from+max(1, e.settings.ShortestPause))}
			c.late = min(latest, from+e.settings.LongestPause)
			if c.low > c.late || best.prompt {
				continue
			}
			c.lag = e.lag(c.knob, c.late)
			least = min(least, c.lag)
			if c.lag <= e.soon() {
				e.turn(best, c.knob, c.low, c.late, c.lag, guesses)
			} else {
				choices = append(choices, c)
			}
		}
	}
	for _, c := range choices {
		if !best.prompt && c.lag != never && c.lag <= least+e.soon() {
			e.turn(best, c.knob, c.low, c.late, c.lag, guesses)
		}
	}
}

// soon is longer than a rival needs from its first request until its work.
func (e *edge) soon() clock.Duration { return 4*e.precision() + 2*e.settling() }

// lag returns how long after a late time a rival begins, or never.
func (e *edge) lag(k knob, late clock.Duration) clock.Duration {
	begins := e.sight(k(late)).begins
	if begins == never {
		return never
	}
	return max(0, begins-late)
}

// starting is the knob that starts the nth rival.
func starting(t trial, nth int) knob {
	return func(at clock.Duration) trial {
		t.rival.starts[nth] = at
		return t
	}
}

// waking is the knob that ends the pause of a rival. All its timers that were due meanwhile fire then.
func (e *edge) waking(t trial, rival int, from clock.Duration) knob {
	return func(at clock.Duration) trial {
		t.rival.pause = scenario.Fault{Kind: fault.Pause, On: e.sc.Clients[rival].Name, At: from, For: max(1, at-from)}
		return t
	}
}

// turn bisects for the first time, above low, at which a knob lets a rival in with no more than its lag.
func (e *edge) turn(best *arrival, k knob, low, late, lag clock.Duration, guesses []clock.Duration) {
	if lag == never {
		return
	}
	work, soon := best.last(), e.soon()
	own := arrival{sighting: sighting{handover: handover{begins: never}}}
	refused := clock.Duration(-1) // the latest time at which the rival had to ask again
	ask := func(at clock.Duration) clock.Duration {
		s := e.sight(k(at))
		if s.last() < work-e.nudge() { // it has got in the holder's way
			return never
		}
		if s.begins < own.begins || s.begins == own.begins && at > own.at {
			own.sighting, own.at = s, at
		}
		return s.begins
	}
	var times []clock.Duration
	for _, lease := range guesses {
		times = append(times, e.cut()+lease-lag)
	}
	if best.knob != nil {
		times = slices.Insert(times, 0, best.begins-lag) // mostly, this knob does no better
	}
	e.narrow(low, late+2*e.precision(), times, func(at clock.Duration) (bool, clock.Duration) {
		works := ask(at)
		inTime := works <= at+lag+e.precision()+e.settling()/2
		if !inTime && works > own.begins+soon {
			refused = max(refused, at)
		}
		return inTime, works - lag
	})
	hasNoTimer := own.rival.pause.For == 0 && own.begins < best.begins-e.precision() // its program has just started
	wasRefused := refused >= 0 && refused >= own.at-soon
	e.adopt(best, own, k, lag <= soon && own.begins-own.at <= soon && (hasNoTimer || wasRefused))
	best.isAtEdge = best.isAtEdge || best.prompt || wasRefused && own.begins <= best.begins+e.nudge()
}

// adopt takes what a knob has found, if that is earlier. If it is as early, it may still have shown that it is prompt.
func (e *edge) adopt(best *arrival, found arrival, k knob, prompt bool) {
	if found.begins < best.begins-e.precision() {
		best.sighting, best.knob, best.at, best.prompt = found.sighting, k, found.at, false
	}
	if best.rival.pause.For == 0 {
		best.unpaused = best.sighting
	}
	best.prompt = best.prompt || prompt && found.begins <= best.begins+e.nudge()
}

// lateRivals returns trials in which a rival asks at some time without a pause: one of its last requests before that is
// late. That must stay within its timeout, so it works only if the rival happens to ask shortly before.
func (e *edge) lateRivals(natural trial, at clock.Duration) (trials []trial) {
	const most = 3
	if !e.sight(natural).made {
		return nil
	}
	h := e.run.History
	for n := range slices.Backward(h.Calls) {
		c := &h.Calls[n]
		asks := c.Client != e.holder && !h.Scenario.Clients[c.Client].Host && event.IsRequest(c) && isStrikable(h, c)
		toHolder := c.ToPeer && event.Callee(h, c).Name == h.Scenario.Clients[e.holder].Name
		if sent := clock.Duration(c.At); asks && !toHolder && e.cut() < sent && sent < at && len(trials) < most {
			natural.rival.late = new(e.run.target(n)).Aim(fault.LateRequest, at-sent)
			trials = append(trials, natural)
		}
	}
	return trials
}
