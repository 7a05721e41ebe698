package margin

import (
	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome/target"
)

// This file delays the replies on which the holder's lease rests. If the reply to its SET is 3 s late, a holder that counts
// from its request still exits at 9 s. A holder that counts from the reply exits at 12 s, although the key expires at 10 s.

// delayReplies goes back from the cut point, and delays the reply to one request after another. Take a holder that sends
// PING, SET and GET, and then reads its clock. Late replies to the GET and to the SET each move only its deadline, so they
// add up. A late reply to the PING moves the lease too, which ends the search.
func (e holderSearch) delayReplies(exit *holderExit, undelayed trialResult) {
	const (
		// After so many harmless replies from the same lines, earlier ones are skipped if the lease was renewed since. That saves
		// a trial for each round of a loop, and misses a round that differs.
		alike = 3

		// Without a renewal the earlier replies may be for other leases, and so many are tried. With more there is no margin.
		further = 48
	)
	harmless, moved, rounds, isRenewed := map[target.CallID]int{}, map[target.CallID]int{}, 0, false
	for _, group := range e.groups() {
		last := group[len(group)-1]
		if exit.skipReason != searchplan.OK {
			return
		}
		if harmless[last.id] >= alike {
			isRenewed = isRenewed || e.isRenewedAfter(last, undelayed)
			if isRenewed {
				continue
			}
			rounds++
		}
		if rounds > further {
			exit.skipReason = searchplan.Capped
			return
		}

		before := exit.holderExits()
		if precedesLease := e.delayGroup(exit, group); precedesLease {
			return
		}
		exit.grant = group
		if exit.holderExits() == before {
			harmless[last.id]++
			continue
		}
		moved[last.id]++
		exit.byLateReplies += exit.holderExits() - before

		// In a loop of 40 requests that each move the exit, a bisection for each would cost too much.
		if exit.skipReason == searchplan.OK && moved[last.id] > manyReplies {
			if !e.delayAllReplies(exit, undelayed, e.startOfLoop(last)) {
				exit.skipReason = searchplan.NoDeadline
			}
			return
		}

		// The grant's measurement has the retries that only postpone the start of the work.
		if onlyPostpones := !exit.hasDeadline && last.answered <= e.workBegins; !e.isRenewal() || !onlyPostpones {
			e.delayRetries(exit, last)
		}
	}
}

// delayGroup delays the replies to one group of requests. It reports whether they come before the start of the lease, so
// that replies which are 2 ms late move both the exit and the entry by 2 ms.
func (e holderSearch) delayGroup(exit *holderExit, group []request) (precedesLease bool) {
	delay, last := e.lateReply(group), group[len(group)-1]
	switch e.tryDelay(exit, delay, e.smallDelay()) {
	case unknown:
		exit.skipReason = searchplan.Missed
	case movesLease:
		if !delay.movesCut {
			return true
		}
		// If another goroutine has made the request at the cut point, only the later cut may have moved the lease.
		delay.movesCut = false
		return e.tryDelay(exit, delay, e.smallDelay()) != takesMargin
	case noEffect:
		// A holder that renews every 3 s may take a reply that is over 3 s late for the reply to its next renewal.
		if next := e.nextLike(last); !delay.movesCut && next != never {
			e.tryDelay(exit, delay, next-last.answered+e.connectTime())
		}
	}
	return false
}

// isRenewedAfter reports whether the holder's deadline comes from a later request than q. Take renewals at 3 s and 6 s: the
// holder exits at 15 s, but at 12 s if it is cut off after the first one.
func (e holderSearch) isRenewedAfter(q request, undelayed trialResult) bool {
	earlier := *e.trialRunner
	earlier.lastAnswered = q.answered
	result := earlier.runTrial("see whether a later request has renewed the lease", trial{rival: unmovedRivals})
	return result.holderExits() > 0 && result.holderExits() < undelayed.holderExits()-e.smallDelay()
}

// nextLike returns when the holder makes a request again, or never.
func (e holderSearch) nextLike(q request) clock.Duration {
	for _, next := range e.requests {
		if next.id == q.id && next.SentAt() > q.answered {
			return next.SentAt()
		}
	}
	return never
}

// An effect is what a delay of the holder does to the margin.
type effect uint8

const (
	noEffect    effect = iota
	movesLease         // the holder exits later, and the rival enters later
	takesMargin        // only the holder exits later
	unknown            // among peers, the run has taken another course, in which the holder's pause has missed its place
)

// tryDelay tries a short delay, and if that takes from the margin, bisects for the longest that does. Take a holder that
// counts from a reply, and waits up to 3 s for it. A delay of 2 ms moves its exit from 9 s to 9.002 s, so the bisection
// follows, and ends with a delay of 3 s and an exit at 12 s. TryDelay returns the effect of the short delay.
func (e holderSearch) tryDelay(exit *holderExit, delay holderDelay, short clock.Duration) effect {
	before := exit.trialResult
	try := func(purpose string, by clock.Duration) (trialResult, effect) {
		result := e.runTrial(purpose, e.delayed(before.trial, delay, by))
		is := e.effectOf(delay, by, before, result)
		if is == takesMargin && result.holderExits() > exit.holderExits() {
			result.rivalEnters = before.rivalEnters
			exit.trialResult = result
		}
		return result, is
	}
	_, first := try("see whether a short delay moves the deadline, and not the lease", short)

	// A short delay may be harmless only because a later request corrects the deadline in time. So under a lease of 10 s,
	// the reply at the cut point is also delayed by 1.25 s, 2.5 s and 5 s.
	if isAtCutPoint := delay.kind == lateReply && delay.at >= e.firstSent && !delay.movesCut; isAtCutPoint && first == noEffect {
		for _, part := range []clock.Duration{8, 4, 2} {
			short = (before.rivalEnters - e.cut()) / part
			if _, is := try("see whether a longer delay does", short); is == takesMargin {
				first = is
				break
			}
		}
	}
	if first != takesMargin {
		return first
	}

	// A holder that still takes a reply after 20 s has no timeout, so its exit has no limit.
	longest := e.horizon() - delay.at
	if from, _ := e.outage(before.trial); delay.movesCut { // a holder that is in reach after the rival may get the next lease
		longest = before.rivalEnters - from - e.smallDelay()
	}
	result, outlasted := try("see whether the holder tolerates any such delay", longest)
	if worksPastLease := delay.movesCut || result.holderExits() >= e.horizon(); outlasted == takesMargin && worksPastLease {
		exit.skipReason = searchplan.NoDeadline
		return takesMargin
	}

	e.bisect(short, longest, e.timeouts(delay), func(by clock.Duration) (bool, clock.Duration) {
		result, is := try("bisect for the longest delay that the holder tolerates", by)
		// A holder whose exit has moved by less than the delay has gone on without the reply.
		followsInFull := outlasted != takesMargin || result.holderExits() >= before.holderExits()+by-e.smallDelay()
		return is != takesMargin || !followsInFull, never
	})
	return takesMargin
}

// delayed adds a delay to a trial, and fits the trial's pause to it.
func (e holderSearch) delayed(t trial, delay holderDelay, by clock.Duration) trial {
	// A delay takes the place of a segment's latency, so it moves the deadline by a little less than it moves the pause.
	t = t.withShorterPause(min(2*target.Latency(&e.sc), e.precision()), e.settings.ShortestPause)
	t = t.with(delay, by)
	if e.hasTicker && delay.kind == lateReply {
		return e.followTick(t)
	}
	return t
}

// effectOf compares the results of a trial before and after a delay was added.
func (e holderSearch) effectOf(delay holderDelay, by clock.Duration, before, after trialResult) effect {
	missesPause := before.resumed > 0 && (after.resumed == 0 || after.resumed > before.resumed+by+e.smallDelay())
	if !e.alone && missesPause {
		return unknown
	}

	// If a delay of 2 ms moves the cut, and the exit moves by 3 s, the holder has used those 2 ms to get a new lease.
	later := after.holderExits() - before.holderExits()
	mayHaveNewLease := delay.movesCut && max(later-by, by-later) > e.smallDelay()/2
	if later < e.smallDelay()/2 || mayHaveNewLease {
		return noEffect
	}
	if !e.getsIn(after, before) {
		return movesLease
	}
	return takesMargin
}

// timeouts returns after how long the holder gave up on each delayed call in the last trial.
func (e holderSearch) timeouts(delay holderDelay) (list []clock.Duration) {
	if e.lastRun == nil {
		return nil
	}
	for i := range delay.calls {
		if n := e.lastRun.Find(&delay.calls[i]); n >= 0 {
			list = append(list, clock.Duration(e.lastRun.Notes.Call(n).GaveUp-e.lastRun.History.Calls[n].At))
		}
	}
	return list
}
