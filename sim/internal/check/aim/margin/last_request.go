package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
)

// This file measures work whose requests ignore its deadline. Take a deadline of 8 s, and a client that waits up to 3 s for
// a reply whatever its context says, as go-redis does. If three replies take 2.66 s each and the fourth request is lost,
// the work ends at 11 s. The same holds after a renewal, and for a long job whose later renewals are lost.

// sendAtDeadline lets the holder send a request of its work just before its deadline, and cuts it off only then. It does
// not know which goroutine works and which one renews, so it tries each as the one that works.
func (e *cutSearch) sendAtDeadline(best *holderExit) {
	section := slices.IndexFunc(e.sections, func(s span) bool { return s.until > e.cut() })
	if section < 0 {
		return
	}
	atDeadline := best.trialResult
	during := span{max(e.sections[section].from, e.firstSent), min(e.sections[section].until, atDeadline.rivalEnters)}
	inside := slices.DeleteFunc(slices.Clone(e.allRequests), func(q request) bool { return !during.has(q.SentAt()) })
	work := slices.DeleteFunc(slices.Clone(inside), e.isLikeRenewal)
	for _, own := range groupBy(work, func(q request) uint64 { return q.goroutine }) {
		if len(own) < 2 { // only a late reply to an earlier request can move a request
			continue
		}
		mayRenew := slices.DeleteFunc(slices.Clone(inside), func(q request) bool {
			return q.SentAt() < e.cut() || e.isToReachableHost(q) || q.goroutine == own[0].goroutine && !e.isLikeRenewal(q)
		})
		if own[0].callee < 0 && slices.ContainsFunc(mayRenew, func(q request) bool { return event.IsOfLock(q.Name) }) {
			continue // a lock may queue a renewal instead of sending it, and the fault would then drop a request of the work
		}
		best.isBusyJob = e.sections[section].until > atDeadline.rivalEnters
		t := atDeadline.unpaused()
		t.cutsOffHosts = slices.ContainsFunc(own, e.isToReachableHost)
		for _, like := range bySite(mayRenew) {
			t = t.with(atEvery(lostRequest, like), 0)
		}
		e.stretchWork(best, t, own, e.deadlineOf(t, atDeadline))
	}
}

// deadlineOf returns when the holder stops in a trial whose renewals are lost, if its other requests succeed. A holder that
// stops at its first error leaves long before that when it is cut off. Known is the latest exit of such a holder.
func (e *cutSearch) deadlineOf(t trial, known trialResult) clock.Duration {
	connected := e.runTrial("see when the holder stops without its renewals", e.withCutAt(t, known.rivalEnters))
	if !connected.ran || !e.getsIn(connected, known) {
		return known.holderExits()
	}
	_, until := e.outage(connected.trial)
	return max(known.holderExits(), e.work.timesIn(e.lastRun.History, e.holder, e.cut(), until).leftAt)
}

// isLikeRenewal reports whether a request comes from the same lines as the renewal at the cut point.
func (e *cutSearch) isLikeRenewal(q request) bool {
	return e.isRenewal() && q.id.ByStack() == e.renewal.ByStack()
}

// stretchWork bisects for the slowest replies with which one goroutine still sends its last request before the deadline.
// Own has the requests of that goroutine in the baseline. The deadline is an upper bound, because the holder may check it
// some time before it leaves.
func (e *cutSearch) stretchWork(best *holderExit, t trial, own []request, deadline clock.Duration) {
	connected := e.runTrial("list the requests of the work until the deadline", e.withCutAt(t, deadline))
	if !connected.ran || !e.getsIn(connected, best.trialResult) {
		return
	}
	sent := slices.DeleteFunc(answeredRequests(e.lastRun, e.holder, nil, deadline-2*e.smallDelay()), func(q request) bool {
		return q.SentAt() < own[0].SentAt() || !slices.ContainsFunc(own, func(o request) bool { return o.id == q.id })
	})
	if len(sent) < 2 {
		return
	}
	previous, last := sent[len(sent)-2], sent[len(sent)-1]
	tooLong := deadline - last.SentAt() // for the sum of the delays
	e.bisect(0, tooLong, []clock.Duration{tooLong - e.smallDelay()}, func(total clock.Duration) (bool, clock.Duration) {
		each := clock.Duration(arith.Truncate(int64(total)/int64(len(sent)-1), 6))
		slow := t
		for _, like := range bySite(own) {
			slow = slow.with(atEvery(lateReply, like), max(1, each))
		}
		cut := min(previous.answered+e.smallDelay(), last.SentAt()-e.smallDelay()) + total
		s := e.runTrial("bisect for the latest request before the deadline, and lose it", e.withCutAt(slow, cut))
		if !s.ran || !e.getsIn(s, best.trialResult) {
			return false, total // the work itself renews the lease, so the bisection ends
		}
		if s.holderExits() > best.holderExits()+e.precision() {
			best.takeSlowWork(s)
			best.hasDeadline = true // also after a renewal whose work ends too early for a pause to show that
		}
		// A lost renewal may have taken the idle connection. The request is then never sent, but the holder waits for its dial.
		due := last.SentAt() + total
		waitsForDial := s.leftAt > due+e.smallDelay() && e.dialsAt(due)
		if !e.sendsDuring(last, span{cut, s.leftAt}) && !waitsForDial {
			tooLong = total
			return true, never
		}
		if mayWorkLater := s.leftAt+tooLong-total > best.holderExits()+e.smallDelay(); !mayWorkLater {
			return false, total
		}
		return false, never
	})
}

// withCutAt returns the trial in which the holder is cut off at some time, or at the cut point if that is later.
func (e *cutSearch) withCutAt(t trial, at clock.Duration) trial {
	t.cutLater = max(0, at-e.cut()-t.cutMovedBy(never))
	return t
}

// sendsDuring reports whether the holder has made a request like q during some time of the last trial.
func (e *cutSearch) sendsDuring(q request, during span) bool {
	like := target.Target{Call: q.Call}
	like.At = int64(during.from)
	n := e.lastRun.Find(&like)
	return n >= 0 && during.has(clock.Duration(e.lastRun.History.Calls[n].At))
}

// dialsAt reports whether the holder has begun to open a connection at about some time of the last trial.
func (e *cutSearch) dialsAt(at clock.Duration) bool {
	h, around := e.lastRun.History, span{at - e.smallDelay(), at + e.smallDelay()}
	return slices.ContainsFunc(h.All, func(x history.Event) bool {
		return int(x.Client) == e.holder && around.has(clock.Duration(x.At)) && event.IsDial(h, &x)
	})
}
