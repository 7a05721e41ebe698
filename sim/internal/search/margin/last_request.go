package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome/target"
)

// This file measures work whose requests ignore its deadline. Take a deadline of 8 s, and a client that waits up to 3 s
// for a reply whatever its context says, as go-redis does. If three replies take 2.66 s each and the fourth request is
// lost, the work ends at 11 s. The same holds after a renewal, for a job whose later renewals are lost, and for requests
// to another host than the one that keeps the lease.

// sendAtDeadline lets the holder send a request of its work just before its deadline, and cuts it off only then. It does
// not know which goroutine works, or which request has the longest timeout, so it tries each.
func (e holderSearch) sendAtDeadline(best *holderExit) {
	section := slices.IndexFunc(e.sections, func(s span) bool { return s.until > e.cut() })
	if section < 0 {
		return
	}
	during := span{max(e.sections[section].from, e.firstSent+1), e.sections[section].until} // work may follow a renewal at once
	if !slices.ContainsFunc(e.allRequests, func(q request) bool { return during.has(q.SentAt()) }) {
		return
	}
	t := best.unpaused()
	t.cutsOffHosts = len(e.reachableHosts) > 0
	connected, work, renewals := e.runWithoutRenewals(t, best.rivalEnters, best.trialResult)
	if len(work) == 0 {
		isWork := func(q request) bool {
			isSame := func(renewal request) bool { return renewal.id.ByStack() == q.id.ByStack() }
			return during.has(q.SentAt()) && !slices.ContainsFunc(renewals, isSame)
		}
		// The margin may lack the timeout of a request of the work. That of a retried holder is marked as a bound already.
		if len(renewals) == maxLosses && !best.isRetried && slices.ContainsFunc(e.allRequests, isWork) {
			best.skipReason = searchplan.Capped
		}
		return
	}

	// A job that stops at its first error leaves long before its deadline when it is cut off. Only this run shows its deadline.
	deadline := max(best.holderExits(), e.leavesAt(connected.trial))
	work = slices.DeleteFunc(work, func(q request) bool {
		// A host that has no part in the lease may also reply late before the renewal, without moving that.
		mayBeLate := q.SentAt() >= during.from || e.isToReachableHost(q) && q.SentAt() >= e.sections[section].from
		return !mayBeLate || q.answered > deadline-2*e.smallDelay()
	})
	for _, own := range groupBy(work, func(q request) uint64 { return q.goroutine }) {
		for _, chain := range chainsOf(own) {
			if chain.last.SentAt() >= during.from {
				e.stretchWork(best, connected.trial, chain, deadline)
			}
		}
	}
}

// A requestChain is a request of the work, with earlier requests whose late replies may postpone it.
type requestChain struct {
	earlier          []request
	last             request
	previousAnswered clock.Duration // the last reply to its goroutine before it is sent
}

// chainsOf returns the chains that end at the last request of each sort, among the requests of one goroutine.
//
// Goroutines are known only by their function, so the requests may come from several loops that don't wait for each other.
// One chain therefore has only the earlier rounds of the same request. Another has all earlier requests, which adds up to a
// longer delay if they do come from one loop.
func chainsOf(own []request) (chains []requestChain) {
	for i, last := range own {
		isAlike := func(q request) bool { return q.id.ByStack() == last.id.ByStack() }
		if i == 0 || slices.ContainsFunc(own[i+1:], isAlike) {
			continue
		}
		rounds := slices.DeleteFunc(slices.Clone(own[:i]), func(q request) bool { return !isAlike(q) })
		if 0 < len(rounds) && len(rounds) < i {
			chains = append(chains, requestChain{rounds, last, own[i-1].answered})
		}
		chains = append(chains, requestChain{own[:i], last, own[i-1].answered})
	}
	return chains
}

// stretchWork bisects for the slowest replies with which the last request of a chain is still sent before the deadline. The
// deadline is a guess: the holder may check it some time before it leaves, or reach it only by slow work.
func (e holderSearch) stretchWork(best *holderExit, t trial, chain requestChain, deadline clock.Duration) {
	sent := chain.last.SentAt()
	guess, tooLong := deadline-sent, max(deadline, best.rivalEnters)-sent // for the sum of the delays
	guesses := []clock.Duration{guess - e.smallDelay(), guess + e.smallDelay()}
	e.bisect(0, tooLong, guesses, func(total clock.Duration) (bool, clock.Duration) {
		cut := min(chain.previousAnswered+e.smallDelay(), sent-e.smallDelay()) + total
		slow := t.withoutLossesFrom(cut)
		each := clock.Duration(arith.Truncate(int64(total)/int64(len(chain.earlier)), 6))
		for _, like := range bySite(chain.earlier) {
			slow = slow.with(atEvery(lateReply, like), max(1, each))
		}
		s, _, _ := e.runWithoutRenewals(slow, cut, best.trialResult)
		if !s.ran || !e.getsIn(s, best.trialResult) {
			return false, total // the work itself renews the lease, so the bisection ends
		}
		if s.holderExits() > best.holderExits()+e.precision() {
			best.takeSlowWork(s)
			best.hasDeadline = true // also after a renewal whose work ends too early for a pause to show that
		}
		// A lost renewal may have taken the idle connection. The request is then never sent, but the holder waits for its dial.
		due := sent + total
		waitsForDial := s.leftAt > due+e.smallDelay() && e.dialsAt(due)
		if !e.sendsDuring(chain.last, span{cut, s.leftAt}) && !waitsForDial {
			tooLong = total
			return true, never
		}
		if mayWorkLater := s.leftAt+tooLong-total > best.holderExits()+e.smallDelay(); !mayWorkLater {
			return false, total
		}
		return false, never
	})
}

// withoutLossesFrom leaves the requests from some time on to a cut that begins then. A holder may notice a lost request at
// once, by its broken connection, whereas it waits for its timeout during a cut.
func (t trial) withoutLossesFrom(cut clock.Duration) trial {
	isInCut := func(h holderDelay) bool { return h.kind == lostRequest && h.at >= cut }
	t.delays = slices.DeleteFunc(slices.Clone(t.delays), isInCut)
	return t
}

// withCutAt returns the trial in which the holder is cut off at some time, or at the cut point if that is later.
func (e holderSearch) withCutAt(t trial, at clock.Duration) trial {
	t.cutLater = max(0, at-e.cut()-t.cutMovedBy(never))
	return t
}

// sendsDuring reports whether the holder has made a request like q during some time of the last trial.
func (e holderSearch) sendsDuring(q request, during span) bool {
	like := target.Target{Call: q.Call}
	like.At = int64(during.from)
	n := e.lastRun.Find(&like)
	return n >= 0 && during.has(clock.Duration(e.lastRun.History.Calls[n].At))
}

// dialsAt reports whether the holder has begun to open a connection at about some time of the last trial.
func (e holderSearch) dialsAt(at clock.Duration) bool {
	h, around := e.lastRun.History, span{at - e.smallDelay(), at + e.smallDelay()}
	return slices.ContainsFunc(h.All, func(x history.Event) bool {
		return int(x.Client) == e.holder && around.has(clock.Duration(x.At)) && event.IsDial(h, &x)
	})
}
