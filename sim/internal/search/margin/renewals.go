package margin

import (
	"slices"
	"sort"

	"driftlock/clock"
)

// This file finds out which requests renew the lease. Any request during the work may do so, whatever it looks like, so
// the test is an experiment: a renewal is a request that keeps the rival out. Take a key of 12 s, and a job that sends a
// query at 2.8 s and renews at 3 s:
//
//	the holder is cut off at   the rival gets in at
//	0 s                        12 s
//	2.9 s                      12 s, so the query has renewed nothing
//	3.1 s                      15 s, so the request at 3 s is a renewal

// maxLosses is how many renewals that look like other requests are lost one by one. Each costs a bisection.
const maxLosses = 12

// runWithoutRenewals runs a trial in which the holder stays in reach until some time, but loses each request that would
// renew its lease. The rival should then get in as early as in the trial want. It also returns the requests that were
// answered, or nil if it gives up, and the renewals that it has found.
func (e holderSearch) runWithoutRenewals(
	t trial, until clock.Duration, want trialResult,
) (s trialResult, answered, renewals []request) {
	moved := t.cutMovedBy(never)
	for range maxLosses {
		if s = e.runTrial("keep the holder in reach", e.withCutAt(t, until)); !s.ran {
			break
		}
		sent := answeredRequests(e.lastRun, e.holder, nil, min(until, e.leavesAt(s.trial)))
		if e.getsIn(s, want) {
			return s, sent, renewals
		}
		sent = slices.DeleteFunc(sent, func(q request) bool { return q.SentAt() < e.lastAnswered+moved || e.isToReachableHost(q) })
		n := sort.Search(len(sent), func(i int) bool {
			cutAfter := e.withCutAt(t, sent[i].answered+1)
			return !e.getsIn(e.runTrial("bisect for a request that renews the lease", cutAfter), want)
		})
		if n == len(sent) {
			break
		}
		t = t.with(lossOf(sent[n], sent, moved), 0)
		renewals = append(renewals, sent[n])
	}
	return s, nil, renewals
}

// lossOf returns the fault that loses a renewal. It loses the later ones too, unless that would also hit requests that
// other lines of the code have sent. The requests are from a trial whose delays have moved them by some time.
func lossOf(renewal request, sent []request, moved clock.Duration) holderDelay {
	isAlike := func(q request) bool {
		return q.Name == renewal.Name && q.Key == renewal.Key && q.id.ByStack() != renewal.id.ByStack()
	}
	renewal.At -= int64(moved) // withDelay adds that again
	renewal.From = renewal.SentAt()
	lost := atEvery(lostRequest, []request{renewal})
	lost.isEvery = !slices.ContainsFunc(sent, isAlike)
	return lost
}

// leavesAt returns when the holder has left its section in the last run, which is of trial t, even if that was before its
// cut.
func (e holderSearch) leavesAt(t trial) clock.Duration {
	_, until := e.outage(t)
	return e.work.timesIn(e.lastRun.History, e.holder, e.cut(), until).leftAt
}

// leavesLeaseAlone reports whether the rival gets in at the same time if the holder is cut off before the requests of the
// cut point. Those then renew nothing, like a query of the work, or a heartbeat to a list of members.
func (r *cutResult) leavesLeaseAlone() bool {
	if !r.isRenewal() || r.entry.trialAt == nil {
		return false
	}
	before := *r.trialRunner
	before.lastAnswered = r.firstSent - 2 // the cut begins 1 ns after this, and so 1 ns before the first request
	earlyRival := r.entry.trialAt(r.entry.at - r.smallDelay())
	earlier := before.runTrial("see whether a rival gets in earlier without this request", earlyRival)
	if earlier.rivalEnters <= r.entry.rivalEnters-r.smallDelay()/2 {
		return false
	}
	return r.getsIn(before.runTrial("see whether it gets in as early", r.entry.trial), r.entry.trialResult)
}
