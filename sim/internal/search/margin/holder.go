package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome/target"
)

// This file lists the steps that find the holder's latest exit. A step counts only if the rival enters no later for it.
//
// Unless they say otherwise, the examples here, in holder_pauses.go and in holder_replies.go have exact clocks and this
// holder: it sets a key for 10 s at time 0, trusts it for 9 s, and works for 2 s or until that deadline.

// A holderSearch delays the holder at one cut point, against the earliest rival that a rivalSearch has found.
type holderSearch struct{ *trialRunner }

// A holderExit is the trial with the latest exit so far, and what the search for it has learned about the holder.
type holderExit struct {
	trialResult
	hasDeadline   bool              // a trial has shown that the holder stops at a deadline
	byLateReplies clock.Duration    // by how much late replies have moved the deadline, and not the end of the lease
	isRetried     bool              // the holder has sent a late request again, and that has moved only its own deadline
	skipReason    searchplan.Reason // why delays may move the deadline further still, or OK
	grant         []request         // the earliest group of requests whose late reply does not move the lease

	// beforeSlowWork is the trial with the latest exit before the replies in the work were delayed, or nil.
	beforeSlowWork *trialResult
}

// findLatestExit delays the holder until it exits as late as it can. Undelayed is the trial with the earliest entry: its
// holder exits at 2 s, and its rival enters at 10 s. Each step starts from the latest exit of the steps before it.
func (e holderSearch) findLatestExit(undelayed trialResult) holderExit {
	exit := holderExit{trialResult: undelayed}

	// A pause of 7 s after the grant pushes the work against the deadline, so the exit moves to 9 s.
	e.pauseHolder(&exit, undelayed)

	// A holder that enters its section at 8.999 s, and waits 3 s for an upload to another host, exits at 12 s.
	e.cutOffHosts(&exit, undelayed)

	// A holder whose request for the lease has blocked for 1 s exits 1 s later if it asks 1 s later.
	e.skipWait(&exit)

	// A holder that counts its 9 s from the reply, and waits up to 3 s for that reply, exits at 12 s.
	e.delayReplies(&exit, undelayed)

	// A holder that sends a request at 8.999 s, and waits 3 s for it whatever its deadline, exits at 12 s too.
	if e.hasShownDeadline(exit) && exit.skipReason == searchplan.OK {
		e.sendAtDeadline(&exit)
	}

	// A holder without a deadline that makes 40 quick requests, each with a timeout of 2 s, can exit at 80 s.
	hasManyRequests := len(e.requestsOfWork(e.workBegins)) > manyReplies
	endsBeforeRival := e.endOfWork(e.workBegins) < undelayed.rivalEnters
	if !e.isRenewal() && hasManyRequests && endsBeforeRival {
		e.delayAllReplies(&exit, undelayed, e.workBegins)
	}

	// If the store rounds the expiry down to a full second, a holder that asks at 0.9 s exits at 9.9 s, and its lease
	// still ends at 10 s. A reaper that runs in rounds has the same effect.
	if e.alone && exit.skipReason == searchplan.OK {
		e.tryDelay(&exit, holderDelay{kind: lateStart, at: -1, movesCut: true}, e.smallDelay())
	}

	// A holder that sleeps for 100 ms and then works for 2 s seems to have a deadline, because a pause uses up its sleep.
	// But after a pause of 10 s before that sleep, it does all its work beside the rival.
	if seemsSafe := exit.hasDeadline && exit.holderExits() <= undelayed.rivalEnters; seemsSafe && !e.isRenewal() {
		exit.hasDeadline = !e.entersAfterRival(undelayed, exit.grant)
	}
	return exit
}

// cutOffHosts repeats the pauses with a holder that also loses the hosts to which its work goes. The other trials keep those
// hosts in reach, so they don't show how long a request to one of them can take.
func (e holderSearch) cutOffHosts(exit *holderExit, undelayed trialResult) {
	isLost := func(q request) bool {
		return e.isToReachableHost(q) && e.lastAnswered <= q.SentAt() && q.SentAt() < undelayed.leftAt
	}
	if !slices.ContainsFunc(e.allRequests, isLost) {
		return
	}
	t := undelayed.trial
	t.cutsOffHosts = true
	lost := e.runTrial("see how long the holder waits for the hosts of its work", t)
	if !e.getsIn(lost, undelayed) {
		return
	}
	lost.rivalEnters = undelayed.rivalEnters
	found := holderExit{trialResult: lost}
	withoutHosts := holderSearch{new(*e.trialRunner)} // a copy, because these pauses may end at a timeout, not at the deadline
	if !lost.isStillInside {
		withoutHosts.pauseHolder(&found, lost)
	}
	if found.holderExits() > exit.holderExits()+e.precision() {
		exit.trialResult = found.trialResult
	}
}

// skipWait lets a holder whose request has blocked ask later for the same lease. Take a read from a queue that is sent at 0,
// has a timeout of 1.2 s, and gets a job with its lease at 1 s:
//
//   - A holder that counts from its request exits at 9 s. If it asks at 1 s instead, it exits at 10 s.
//   - A holder that counts from the reply exits at 10 s either way. But if it asks at 1 s, the reply can be 1.2 s late
//     instead of 0.2 s, which delayReplies tries next.
func (e holderSearch) skipWait(exit *holderExit) {
	blocked, wait := e.longestBlocked()
	if !e.alone || wait <= 2*e.smallDelay() {
		return
	}
	wait -= e.connectTime() // the request must still arrive before the job does
	start := holderDelay{kind: lateStart, at: -1}
	countsFromRequest := e.tryDelay(exit, start, e.smallDelay()) != noEffect || e.askLater(exit, blocked)
	if countsFromRequest || wait <= 0 {
		return
	}
	start.keepsDeadline = true
	result := e.runTrial("let the holder skip its wait for the grant", exit.with(start, wait))
	if exitsAsLate := result.holderExits() >= exit.holderExits()-e.precision(); exitsAsLate && e.getsIn(result, exit.trialResult) {
		result.rivalEnters = exit.rivalEnters
		exit.trialResult = result
	}
}

// longestBlocked returns the request of the cut point that has waited the longest for its reply, and for how long.
func (e holderSearch) longestBlocked() (blocked request, wait clock.Duration) {
	for _, q := range e.answeredBy(e.lastAnswered) {
		if q.SentAt() >= e.firstSent && q.answered-q.SentAt() > wait {
			blocked, wait = q, q.answered-q.SentAt()
		}
	}
	return blocked, wait
}

// askLater delays only the goroutine that blocks, by a late reply to its previous request. If another goroutine of the holder
// fills the queue after 1 s, a late start would move that too, and the wait would still be 1 s. It reports whether the late
// reply takes from the margin.
func (e holderSearch) askLater(exit *holderExit, blocked request) bool {
	for _, q := range slices.Backward(e.answeredBy(blocked.SentAt())) {
		if q.goroutine == blocked.goroutine {
			delay := holderDelay{kind: lateReply, calls: []target.Target{q.Target}, at: q.answered, precedesWait: true}
			return e.tryDelay(exit, delay, e.smallDelay()) == takesMargin
		}
	}
	return false
}
