package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// This file finds the first moment at which a rival can begin the work, while the holder is cut off. Take a key that the
// holder has set for 10 s at time 0, and a rival that asks once when it starts:
//
//	the rival starts at   and begins its work at
//	20 s                  20 s, so it needs no time once the lease is free
//	5 s                   never
//	10 s                  10 s, which a bisection finds to be the earliest
//
// A rival that can't be moved by its start, such as a peer, is paused instead, and asks when it wakes.

// A rivalSearch moves the rivals of one cut point, and leaves the holder alone. Its further steps, for rivals that wait or
// are delayed, are in the files with "rival" in their names.
type rivalSearch struct{ *trialRunner }

// A trialAt is one way to move a rival, such as its start or the end of its pause. It returns the trial in which the
// rival asks at some time, or a fixed time after that.
type trialAt func(at clock.Duration) trial

// A rivalEntry is the trial with the earliest entry so far, and what the search for it has learned about the rival.
type rivalEntry struct {
	trialResult
	unpaused trialResult // the earliest that needs no pause of a rival, which would excuse an overlap

	// isPrompt says that the rival began as soon as it asked, and did not get in when it asked a little earlier. Otherwise it
	// may have waited for a timer of its own.
	isPrompt bool

	// isAtExpiry says that the rival was refused when it asked a little earlier, however long it needs to get to its request.
	isAtExpiry bool

	due clock.Duration // when a rival that asks on a schedule of its wall clock is due, around the grant; 0: it has none

	// waitsFrom is when the rival has its lease, if isWaitTried. Otherwise it is the end of its last request before its work,
	// or 0. See rival_wait.go.
	waitsFrom   clock.Duration
	isWaitTried bool

	trialAt trialAt        // has made the trial; nil: nothing has moved the rival
	at      clock.Duration // its argument
}

// findEarliestEntry returns the earliest entry of a rival, over all ways in which the lease can end: it runs out, or a machine that has
// granted it forgets that. Guesses are lengths of the lease.
func (e rivalSearch) findEarliestEntry(undelayed trialResult, guesses []clock.Duration) rivalEntry {
	best := e.findEntryAfter(undelayed, guesses)
	for _, grantorFault := range e.grantorFaults() {
		if isMoved := best.trialAt != nil; isMoved && !e.letsRivalInEarlier(grantorFault, best) {
			continue
		}
		ended := undelayed
		ended.grantorFault = grantorFault
		if !e.alone {
			ended = e.runTrial("see what the peers do after the fault of a grantor", ended.trial)
		}
		if found := e.findEntryAfter(ended, guesses); e.isEarlier(found, best) {
			best = found
		}
	}
	asksAtStart := best.isPrompt && best.rivalEnters-best.rival.starts[0] <= e.grantTime()
	if mayHaveSchedule := !asksAtStart && !e.isOnRequest(); mayHaveSchedule && len(e.lateStarters) > 0 {
		e.wakeScheduledRival(&best, trial{rival: unmovedRivals, grantorFault: best.grantorFault}, guesses)
	}
	return best
}

func (e rivalSearch) isEarlier(a, b rivalEntry) bool {
	return a.rivalEnters < b.rivalEnters-e.precision()
}

// letsRivalInEarlier reports whether a rival gets in earlier after the fault of a grantor: a little, or at once.
func (e rivalSearch) letsRivalInEarlier(grantorFault scenario.Fault, best rivalEntry) bool {
	trials := []trial{best.trialAt(best.at - e.smallDelay())}
	for _, rival := range target.Rivals(&e.sc, e.holder) {
		if from, ok := e.overdueFrom(rival); ok {
			trials = append(trials, e.waking(trial{rival: unmovedRivals}, rival, from)(e.cut()+e.connectTime()))
		}
	}
	return slices.ContainsFunc(trials, func(t trial) bool {
		t.grantorFault = grantorFault
		s := e.runTrial("see whether the fault of a grantor lets a rival in earlier", t)
		return s.rivalEnters <= best.rivalEnters-e.smallDelay()/2
	})
}

// overdueFrom returns when a pause of a peer may begin so that its timers are overdue at the cut. The holder must not
// need it.
func (e rivalSearch) overdueFrom(rival int) (_ clock.Duration, ok bool) {
	from := max(1, e.cut()-e.scale)
	isAllowed := e.settings.ShortestPause <= e.cut()-from && e.horizon()-from <= e.settings.LongestPause
	return from, isAllowed && slices.Contains(e.unreachableVoters, e.sc.Clients[rival].Name)
}

// grantorFaults returns the faults that may make a machine forget what it has answered. A Redis server has none: the space
// keeps one that has lost keys away until they have expired.
func (e rivalSearch) grantorFaults() (faults []scenario.Fault) {
	for _, client := range e.grantors() {
		c := e.sc.Clients[client]
		if e.MayRestart(c) {
			faults = append(faults, scenario.Fault{Kind: fault.Crash, On: c.Name, For: 1})
		}
		if e.settings.Allows(fault.Reset) {
			faults = append(faults, scenario.Fault{Kind: fault.Reset, On: c.Name})
		}
	}
	return faults
}

// findEntryAfter tries one way to move a rival after another, until a rival is prompt. In the natural trial, none is
// moved.
func (e rivalSearch) findEntryAfter(natural trialResult, guesses []clock.Duration) rivalEntry {
	best := rivalEntry{trialResult: natural, unpaused: natural}
	awake := e.cut()
	if len(e.lateStarters) > 0 {
		first := starting(best.trial, 0)
		lag := e.lag(first, e.horizon())
		e.bisectRival(&best, first, 0, e.horizon(), lag, guesses)
		e.startRivalBeforeGrant(&best, lag)
		awake = max(awake, best.at)
	}
	if best.rivalEnters == never && e.alone {
		return best
	}
	others := e.rivals
	if len(e.lateStarters) > 1 && !best.isPrompt { // the first may only prepare the way, as a reaper does
		e.bisectRival(&best, starting(best.trial, 1), e.cut(), best.rivalEnters, 0, guesses)
	}
	if e.alone {
		others = others[:1]
	}
	if !best.isPrompt {
		e.wakeRivals(&best, others, awake+e.connectTime(), guesses)
	}
	return best
}

// wakeRivals pauses each of some rivals, early or halfway. It bisects only those pauses after which a rival is the
// quickest.
func (e rivalSearch) wakeRivals(best *rivalEntry, others []int, awake clock.Duration, guesses []clock.Duration) {
	type choice struct {
		trialAt
		low, late, lag clock.Duration
	}
	var choices []choice
	unpaused, latest, least := best.trial, min(best.rivalEnters, e.horizon()), never
	for _, rival := range slices.Backward(others) { // the unreachable voters come last in the list, and are the most eager
		froms := []clock.Duration{awake, (awake + latest) / 2}
		if from, ok := e.overdueFrom(rival); ok {
			froms = slices.Insert(froms, 0, from)
		}
		for _, from := range froms {
			c := choice{trialAt: e.waking(unpaused, rival, from), low: max(e.cut(), from+max(1, e.settings.ShortestPause))}
			c.late = min(latest, from+e.settings.LongestPause)
			if hasRoom := c.low <= c.late; !hasRoom || best.isPrompt {
				continue
			}
			c.lag = e.lag(c.trialAt, c.late)
			least = min(least, c.lag)
			if c.lag <= e.grantTime() {
				e.bisectRival(best, c.trialAt, c.low, c.late, c.lag, guesses)
			} else {
				choices = append(choices, c)
			}
		}
	}
	for _, c := range choices {
		if isQuickest := c.lag != never && c.lag <= least+e.grantTime(); isQuickest && !best.isPrompt {
			e.bisectRival(best, c.trialAt, c.low, c.late, c.lag, guesses)
		}
	}
}

// lag returns how long after a late time a rival begins, or never.
func (e rivalSearch) lag(k trialAt, late clock.Duration) clock.Duration {
	begins := e.runTrial("see how long a rival needs once the lease is free", k(late)).rivalEnters
	if begins == never {
		return never
	}
	return max(0, begins-late)
}

// starting moves the nth rival by its start.
func starting(t trial, nth int) trialAt {
	return func(at clock.Duration) trial {
		t.rival.starts[nth] = at
		return t
	}
}

// waking moves a rival by the end of its pause. All its timers that were due meanwhile fire then.
func (e rivalSearch) waking(t trial, rival int, from clock.Duration) trialAt {
	return func(at clock.Duration) trial {
		t.rival.pause = scenario.Fault{Kind: fault.Pause, On: e.sc.Clients[rival].Name, At: from, For: max(1, at-from)}
		return t
	}
}

// bisectRival bisects for the first time, above low, at which a moved rival gets in with no more than its lag.
func (e rivalSearch) bisectRival(best *rivalEntry, k trialAt, low, late, lag clock.Duration, guesses []clock.Duration) {
	if lag == never {
		return
	}
	work, soon := best.holderExits(), e.grantTime()
	own := rivalEntry{trialResult: trialResult{workTimes: workTimes{rivalEnters: never}}}
	refused := clock.Duration(-1) // the latest time at which the rival had to ask again
	ask := func(at clock.Duration) clock.Duration {
		s := e.runTrial("bisect for the earliest rival that gets in", k(at))
		if disturbsHolder := s.holderExits() < work-e.smallDelay(); disturbsHolder {
			return never
		}
		if waitsLess := s.rivalEnters == own.rivalEnters && at > own.at; waitsLess || s.rivalEnters < own.rivalEnters {
			own.trialResult, own.at = s, at
		}
		return s.rivalEnters
	}
	var times []clock.Duration
	for _, lease := range guesses {
		times = append(times, e.cut()+lease-lag)
	}
	if best.trialAt != nil {
		times = slices.Insert(times, 0, best.rivalEnters-lag) // mostly, this way does no better
	}
	longestLag := lag + e.precision() + e.connectTime()/2
	if mayBlock := lag > soon; mayBlock { // a server ends a blocking read at a full millisecond, so its length varies
		longestLag += 4 * e.precision()
	}
	e.bisect(low, late+2*e.precision(), times, func(at clock.Duration) (bool, clock.Duration) {
		begins := ask(at)
		inTime := begins <= at+longestLag
		if asksAgain := !inTime && begins > own.rivalEnters+soon; asksAgain {
			refused = max(refused, at)
		}
		return inTime, begins - lag
	})
	hasNoTimer := own.rival.pause.For == 0 && e.isEarlier(own, *best) // its program has just started
	wasRefused := refused >= 0 && refused >= own.at-soon
	beginsAtOnce := lag <= soon && own.rivalEnters-own.at <= soon
	e.keepIfEarlier(best, own, k, beginsAtOnce && (hasNoTimer || wasRefused))
	isAsEarly := own.rivalEnters <= best.rivalEnters+e.smallDelay()
	best.isAtExpiry = best.isAtExpiry || best.isPrompt || wasRefused && isAsEarly
}

// keepIfEarlier takes what a bisection has found, if that is earlier. If it is as early, it may still have shown that it
// is prompt.
func (e rivalSearch) keepIfEarlier(best *rivalEntry, found rivalEntry, k trialAt, prompt bool) {
	if e.isEarlier(found, *best) {
		best.trialResult, best.trialAt, best.at, best.isPrompt = found.trialResult, k, found.at, false
	}
	if best.rival.pause.For == 0 {
		best.unpaused = best.trialResult
	}
	best.isPrompt = best.isPrompt || prompt && found.rivalEnters <= best.rivalEnters+e.smallDelay()
}

// lateRivals returns trials in which a rival asks at some time without a pause: one of its last requests before that is
// late. That must stay within its timeout, so it works only if the rival happens to ask shortly before.
func (e *trialRunner) lateRivals(natural trial, at clock.Duration) (trials []trial) {
	const most = 3 // requests. Each costs a run, and an earlier one would need a delay that its timeout does not allow
	if !e.runTrial("list the requests of the rival", natural).ran {
		return nil
	}
	h := e.lastRun.History
	for n := range slices.Backward(h.Calls) {
		c := &h.Calls[n]
		isRival := c.Client != e.holder && !h.Scenario.Clients[c.Client].Host
		toHolder := c.ToPeer && event.Callee(h, c).Name == h.Scenario.Clients[e.holder].Name
		mayBeLate := isRival && !toHolder && event.IsRequest(c) && target.CanBeHit(h, c)
		if sent := clock.Duration(c.At); mayBeLate && e.cut() < sent && sent < at && len(trials) < most {
			natural.rival.late = new(e.lastRun.Target(n)).Aim(fault.LateRequest, at-sent)
			trials = append(trials, natural)
		}
	}
	return trials
}
