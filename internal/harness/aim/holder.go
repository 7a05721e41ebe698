package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/event"
)

// This file finds the last moment at which a holder that is cut off still works, in a run in which the rival gets in
// no later for that.

// A departure is the latest work so far.
type departure struct {
	sighting
	stops     bool           // a pause has shown that the holder stops at a deadline
	tolerated clock.Duration // by how much late replies have moved that, and not the end of the lease
	isRetried bool           // the holder has sent a late request again, and that has moved only its own deadline
	doubt     Reason         // why they may move it further still, or Done
}

// latest holds up the holder of a trial with the earliest rival: by a pause, until its work meets its deadline, and then by
// all that moves the deadline.
func (e *edge) latest(first sighting) departure {
	best := departure{sighting: first}
	for i, h := range e.pauses(first) {
		// Once a deadline is seen, only the place right before the work may still lead to later work.
		if !best.stops || i < 2 && !h.moves {
			e.push(&best, first, h)
		}
	}
	if e.alone && e.longestWait() > 2*e.nudge() {
		e.skipWait(&best)
	}
	e.delayReplies(&best, first)
	if e.alone && best.doubt == Done { // a lease may end at a full second, or at the next round of a reaper
		e.delay(&best, hold{kind: lateStart, at: -1, moves: true}, e.nudge())
	}
	return best
}

// longestWait returns for how long a request of the anchor has blocked, as a read from an empty queue does.
func (e *edge) longestWait() (wait clock.Duration) {
	for _, q := range e.before(e.at) {
		if q.at() >= e.began {
			wait = max(wait, q.answered-q.at())
		}
	}
	return wait
}

// skipWait lets the holder ask later for the same lease. If it counts from its request, that moves its deadline. If it counts
// from the reply, the wait no longer uses up its timeout, so the reply can be later.
func (e *edge) skipWait(best *departure) {
	h := hold{kind: lateStart, at: -1}
	wait := e.longestWait() - e.settling()
	if e.delay(best, h, e.nudge()) != noEffect || wait <= 0 {
		return
	}
	h.keepsDeadline = true
	s := e.sight(best.with(h, wait))
	if s.last() >= best.last()-e.precision() && e.getsIn(s, best.sighting) {
		s.begins = best.begins
		best.sighting = s
	}
}

// pauses returns the places at which a pause may come before a check of the deadline, the latest first.
func (e *edge) pauses(plain sighting) (list []hold) {
	if e.settings.LongestPause == 0 {
		return nil
	}
	entry := e.entry(plain)
	if entry != nil && plain.wrote == 0 {
		list = append(list, hold{kind: pauseAfterReply, calls: []Target{*entry}, at: entry.at()})
	}
	if entry == nil || plain.wrote > 0 || entry.at() > e.cut()+instant {
		// By then the holder has done what follows the reply at once, also if a delay of that is a latency off.
		list = append(list, hold{kind: pauseAtCut, at: e.cut() + e.settling()})
	}
	if e.renewal != (callID{}) && entry == nil && plain.wrote == 0 {
		return list // a section that is open goes on whatever the reply
	}
	for _, group := range e.groups() {
		for _, q := range slices.Backward(group) {
			if q.answered < e.began {
				return list
			}
			h := hold{kind: pauseAfterReply, calls: []Target{q.Target}, at: q.answered, moves: q.answered < e.at}
			list = append(list, h)
			if event.IsOfLock(q.Name) { // a lock checks its deadline before it returns
				h.kind, h.at = pauseInFlight, q.at()
				list = append(list, h)
			}
		}
	}
	return list
}

// entry returns the first call with which the holder enters its section after the anchor, or nil.
func (e *edge) entry(plain sighting) *Target {
	if !e.mark.isSection || plain.since < e.at {
		return nil
	}
	return e.entered
}

// groups returns the requests until the anchor, the latest first. Those that go to several machines at once are one.
func (e *edge) groups() (groups [][]request) {
	for _, q := range e.before(e.at) {
		i := slices.IndexFunc(groups, q.joins)
		if i < 0 {
			groups = slices.Insert(groups, 0, []request{q})
		} else {
			groups[i] = append(groups[i], q)
		}
	}
	return groups
}

// joins reports whether a request has gone out together with a group.
func (q request) joins(group []request) bool {
	return group[0].id.stack == q.id.stack && group[0].Name == q.Name && q.at() < group[len(group)-1].answered
}

// push bisects for the longest pause at some place after which the holder still works. If it works after any, the place
// comes after its last check, and shows nothing.
func (e *edge) push(best *departure, plain sighting, h hold) {
	base := plain.trial
	if !h.moves { // the rival has no part in this
		base.rival = absent
	}
	longest := min(e.beyond()-h.at, e.settings.LongestPause)
	outlasted := e.sight(base.with(h, longest))
	h.precedesCheck = outlasted.made && e.run.PanickedAt == 0
	h.windDown = max(0, outlasted.left-outlasted.resumed)
	hasChoice := plain.left-h.at > h.windDown+instant && !outlasted.inside
	if plain.wrote > 0 { // a section around them may end at any time, which a pause excuses
		h.windDown, hasChoice = 2*e.scale, plain.wrote > h.at && outlasted.wrote < outlasted.resumed
	}
	atRequest := len(h.calls) > 0 && event.IsRequest(&h.calls[0].Call)
	hadEntered := plain.wrote == 0 && 0 < outlasted.since && outlasted.since < outlasted.resumed
	isOthers := atRequest && hadEntered // the work has not waited for that request
	if outlasted.resumed == 0 || !hasChoice || isOthers {
		return
	}
	found, threshold, step := e.longestPause(*best, plain, base, h, longest)
	if isInside := h.kind == pauseAtCut && hadEntered; isInside && step > h.windDown+e.nudge() {
		// Work that polls its context may take one more step after any pause, if it wakes before the timer of that context.
		h.windDown = step
		if polled, itsThreshold, _ := e.longestPause(*best, plain, base, h, longest); itsThreshold > 0 {
			found, threshold = polled, itsThreshold
		}
	}
	*best = found
	switch isOpen := h.kind == pauseAtCut && plain.wrote == 0 && plain.since < e.at; {
	case threshold == 0, isOpen && !e.endsByDeadline(plain):
	case h.moves && 2*(threshold-e.cut()) < plain.begins-e.cut(): // that may be the timeout of a later request
	default:
		best.stops, e.deadline = true, threshold-e.cut()
	}
}

// longestPause is the bisection of push. Threshold is when the longest pause ends after which the holder works, or 0, and step
// for how long it then stays in its section.
func (e *edge) longestPause(best departure, plain sighting, base trial, h hold, longest clock.Duration) (
	_ departure, threshold, step clock.Duration,
) {
	guesses := []clock.Duration{plain.last() - min(h.windDown, plain.left-plain.wrote) - h.at}
	if e.deadline > 0 {
		guesses = slices.Insert(guesses, 0, e.cut()+e.deadline-h.at)
	}
	e.narrow(e.settings.ShortestPause, longest, guesses, func(by clock.Duration) (bool, clock.Duration) {
		s := e.sight(base.with(h, by))
		works := s.last() >= s.resumed && s.last() > 0 && (!h.moves || e.getsIn(s, plain))
		if works && s.resumed > threshold {
			threshold, step = s.resumed, s.lingered
		}
		if works && s.last() > best.last()+e.precision() {
			s.rival, s.begins = plain.rival, plain.begins
			best.sighting = s
		}
		return !works, never
	})
	return best, threshold, step
}

// endsByDeadline tells whether a section that is open at the cut ends because of the lease, which a pause in the middle
// can't show. It does if it would have gone on without the cut, or if its end follows the renewal.
func (e *edge) endsByDeadline(plain sighting) bool {
	if plain.left < e.nextEnd(e.cut())-e.nudge() {
		return true
	}
	by := max(e.nudge()+e.settling(), e.settings.ShortestPause)
	before := hold{kind: pauseAtCut, at: e.began - e.settling(), moves: true}
	plain.rival = absent
	return e.sight(plain.with(before, by)).left > plain.left+e.nudge()/2
}

// getsIn reports whether the rival of one trial is no later than that of another.
func (e *edge) getsIn(s, than sighting) bool { return s.begins <= than.begins+e.nudge()/2 }

// delayReplies goes back through the requests on which the work rests. A late reply to one that comes after the start
// of the lease takes from the margin, if the holder counts from a later moment.
func (e *edge) delayReplies(best *departure, plain sighting) {
	const (
		most = 8 // replies whose delays add up

		// After so many harmless replies from the same lines, earlier ones are skipped if the lease was renewed since.
		alike = 3

		// Otherwise they may be for other leases, and at most so many are tried.
		further = 48
	)
	harmless, moved, rounds, isRenewed := map[callID]int{}, 0, 0, false
	for _, group := range e.groups() {
		last := group[len(group)-1]
		if best.doubt != Done {
			return
		}
		if harmless[last.id] >= alike {
			isRenewed = isRenewed || e.isRenewedAfter(last, plain)
			if isRenewed {
				continue
			}
			rounds++
		}
		if rounds > further {
			best.doubt = Capped
			return
		}
		h := e.lateReply(group)
		was := best.last()
		effect := e.delay(best, h, e.nudge())
		if effect == unknown {
			best.doubt = Missed
		}
		if effect == movesLease && h.moves { // or it is the cut that has moved, and the anchor is of another goroutine
			h.moves = false
			if e.delay(best, h, e.nudge()) != takesMargin {
				return
			}
		} else if effect == movesLease {
			return
		} else if overtaken := e.nextLike(last); effect == noEffect && !h.moves && overtaken != never {
			e.delay(best, h, overtaken-last.answered+e.settling()) // it may count for the next request
		}
		if best.last() == was {
			harmless[last.id]++
			continue
		}
		moved++
		best.tolerated += best.last() - was
		if best.doubt == Done && moved > most {
			best.doubt = NoDeadline
		}
		e.delayRetries(best, last)
	}
}

// isRenewedAfter reports whether the holder's deadline comes from a later request. Then it still works if it is cut off
// after this one, but stops sooner.
func (e *edge) isRenewedAfter(q request, plain sighting) bool {
	earlier := *e
	earlier.at = q.answered
	s := earlier.sight(trial{rival: absent})
	return s.last() > 0 && s.last() < plain.last()-e.nudge()
}

// lateReply returns the hold that delays the replies to a group of requests.
func (e *edge) lateReply(group []request) hold {
	answered := group[len(group)-1].answered
	h := hold{kind: lateReply, at: answered, moves: answered < e.at}
	for _, q := range group {
		isSame := func(t Target) bool { return t.Aim("", 0) == q.Aim("", 0) }
		if !slices.ContainsFunc(h.calls, isSame) {
			h.calls = append(h.calls, q.Target)
		}
	}
	return h
}

// nextLike returns when the holder makes a request again, or never.
func (e *edge) nextLike(q request) clock.Duration {
	for _, next := range e.requests {
		if next.id == q.id && next.at() > q.answered {
			return next.at()
		}
	}
	return never
}

// An effect is that of a hold.
type effect uint8

const (
	noEffect    effect = iota
	movesLease         // the holder works later, and so does the rival
	takesMargin        // only the holder does
	unknown            // among peers, the run has taken another course, in which the holder's pause has missed its place
)

// delay tries a short hold, and if that takes from the margin, bisects for the longest that does.
func (e *edge) delay(best *departure, h hold, short clock.Duration) effect {
	base := best.sighting
	// A delay takes the place of a segment's latency, so it moves the deadline by a little less than it moves the pause.
	eased := base.eased(min(2*latency(&e.sc), e.precision()), e.settings.ShortestPause)
	try := func(by clock.Duration) (sighting, effect) {
		s := e.sight(eased.with(h, by))
		isMissed := s.resumed == 0 || s.resumed > base.resumed+by+e.nudge()
		switch {
		case !e.alone && base.resumed > 0 && isMissed:
			return s, unknown
		case s.last() < base.last()+e.nudge()/2:
			return s, noEffect
		case h.moves && (s.last()-base.last()-by > e.nudge()/2 || by+base.last()-s.last() > e.nudge()/2):
			return s, noEffect // it was in reach for longer, and may have got a new lease
		case !e.getsIn(s, base):
			return s, movesLease
		case s.last() > best.last():
			s.begins = base.begins
			best.sighting = s
		}
		return s, takesMargin
	}
	_, first := try(short)
	if first == noEffect && h.kind == lateReply && h.at >= e.began && !h.moves {
		// A short delay may be harmless only because a later request corrects the deadline in time.
		for lease, part := base.begins-e.cut(), clock.Duration(8); part > 1 && first != takesMargin; part /= 2 {
			short = lease / part
			if _, is := try(short); is == takesMargin {
				first = is
			}
		}
	}
	if first != takesMargin {
		return first
	}
	longest := e.beyond() - h.at
	if from, _ := e.outage(base.trial); h.moves { // a holder that is in reach after the rival may get the next lease
		longest = base.begins - from - e.nudge()
	}
	s, outlasted := try(longest)
	if outlasted == takesMargin && (h.moves || s.last() >= e.beyond()) {
		best.doubt = NoDeadline
		return takesMargin
	}
	var guesses []clock.Duration
	for i := 0; e.run != nil && i < len(h.calls); i++ {
		if n := e.run.find(&h.calls[i]); n >= 0 {
			guesses = append(guesses, clock.Duration(e.run.Notes.Call(n).GaveUp-e.run.History.Calls[n].At))
		}
	}
	e.narrow(short, longest, guesses, func(by clock.Duration) (bool, clock.Duration) {
		s, is := try(by)
		followsInFull := outlasted != takesMargin || s.last() >= base.last()+by-e.nudge() // or it has gone on without the reply
		return is != takesMargin || !followsInFull, never
	})
	return takesMargin
}
