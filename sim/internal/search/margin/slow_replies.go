package margin

import (
	"cmp"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome/target"
)

// This file measures work of many requests. Forty queries with a timeout of 2 s each take no time in a baseline, but 80 s if
// the database is slow.

// manyReplies is how many replies are delayed one by one, which costs a bisection for each.
const manyReplies = 8

// delayAllReplies lets each reply, from some time to the end of the work, come just before the holder would give up on it.
// It reports whether the rival gets in no later for that.
func (e holderSearch) delayAllReplies(best *holderExit, undelayed trialResult, from clock.Duration) bool {
	slow, work := undelayed.trial, e.requestsOfWork(from)
	slow.cutLater = undelayed.rivalEnters - e.cut()
	var total clock.Duration // of all delays
	for _, like := range bySite(work) {
		q := like[0]
		h := holderDelay{kind: lateReply, calls: []target.Target{q.Target}, at: q.answered}
		probe := trial{rival: unmovedRivals, cutLater: slow.cutLater}.with(h, e.scale)
		if !e.runTrial("see how long the holder waits for a reply", probe).ran {
			return false
		}
		timeout := e.lastRun.WaitFor(&q.Target, e.scale)
		if timeout > e.smallDelay() {
			by := clock.Duration(arith.Truncate(int64(timeout-e.smallDelay()), 3))
			slow = slow.with(atEvery(lateReply, like), by)
			total += by * clock.Duration(len(like))
		}
	}
	s := e.runTrial("let each reply in the work be late", slow)
	b := baselineOf(e.lastRun, e.Work, e.holder)
	endsInTime := b != nil && b.endOfWork(from) < undelayed.rivalEnters
	if endsInTime {
		slow.cutLater = b.endOfWork(from) - e.cut() - e.smallDelay()
		s = e.runTrial("cut the holder off at the end of that work", slow)
	}
	getsIn := e.getsIn(s, undelayed)
	if getsIn && s.holderExits() > best.holderExits() {
		best.takeSlowWork(s)
	}
	if getsIn && !endsInTime {
		e.finishSlowWork(best, undelayed, s, from, total)
	}
	return getsIn
}

// takeSlowWork makes a trial with late replies in the work the latest exit.
func (x *holderExit) takeSlowWork(s trialResult) {
	x.beforeSlowWork = cmp.Or(x.beforeSlowWork, new(x.trialResult))
	s.rivalEnters = x.rivalEnters
	x.trialResult = s
}

// bySite groups requests by the line of code that has made them.
func bySite(requests []request) [][]request {
	return groupBy(requests, func(q request) target.CallID { return q.id.BySite() })
}

// groupBy groups the requests that have the same key, in the order of their first request.
func groupBy[K comparable](requests []request, key func(request) K) (groups [][]request) {
	for _, q := range requests {
		if i := slices.IndexFunc(groups, func(g []request) bool { return key(g[0]) == key(q) }); i >= 0 {
			groups[i] = append(groups[i], q)
		} else {
			groups = append(groups, []request{q})
		}
	}
	return groups
}

// atEvery returns the delay that hits some requests from one line of code, and all later ones like them.
func atEvery(kind delayKind, like []request) holderDelay {
	first := like[0]
	if slices.ContainsFunc(like, func(q request) bool { return q.Key != first.Key }) {
		// The keys are numbered, as in page:7. From has only excluded the earlier requests with the first key.
		first.Key, first.From = "", max(first.From, first.SentAt()-instant)
	}
	return holderDelay{kind: kind, calls: []target.Target{first.Target}, at: first.answered, isEvery: true}
}

// withShorterReplies returns the trial in which the delays of all replies in the work add up to wanted instead of
// total. Each delay is rounded down to three digits, for the report.
func (t trial) withShorterReplies(total, wanted clock.Duration) trial {
	share := arith.ShareOf(time.Duration(total), time.Duration(wanted))
	t.delays = slices.Clone(t.delays)
	for i, h := range t.delays {
		if h.isEvery {
			by := arith.PartOf(time.Duration(h.by), share)
			t.delays[i].by = clock.Duration(arith.Truncate(int64(by), 3))
		}
	}
	return t
}

// finishSlowWork repeats a trial with late replies, but keeps the holder connected until its work ends. The cut in that trial
// may have stopped a holder without a deadline, because its next request failed. The holder then seemed to be only one timeout
// late, and never reached a write at the end of its work. Total is the sum of the trial's delays.
func (e holderSearch) finishSlowWork(best *holderExit, undelayed, cutShort trialResult, from, total clock.Duration) {
	lease := undelayed.rivalEnters - e.cut()
	slow := cutShort.trial
	slow.cutLater = 2 * lease
	if enough := lease * 3 / 2; total > enough { // so that the work ends before the cut
		slow = slow.withShorterReplies(total, enough)
	}
	e.runTrial("see whether slow work goes on after its lease", slow)
	b := baselineOf(e.lastRun, e.Work, e.holder)
	if b == nil || b.workBegins >= undelayed.rivalEnters { // that work would rest on a later lease
		return
	}
	end := b.endOfWork(from)
	if end == never || end <= max(undelayed.rivalEnters, cutShort.holderExits())+e.smallDelay() {
		return
	}
	slow.cutLater = end - e.cut() - e.smallDelay()
	s := e.runTrial("cut the holder off at the end of that work", slow)
	if e.getsIn(s, undelayed) && s.holderExits() > best.holderExits() {
		s.rivalEnters = undelayed.rivalEnters
		best.byLateReplies += s.holderExits() - best.holderExits()
		best.trialResult, best.skipReason = s, searchplan.NoDeadline
	}
}

// startOfLoop returns the start of the section that has a request, or else the time of the first request from its lines.
func (b *baseline) startOfLoop(q request) clock.Duration {
	if i := slices.IndexFunc(b.sections, func(s span) bool { return s.from <= q.SentAt() && q.SentAt() < s.until }); i >= 0 {
		return b.sections[i].from
	}
	return b.requests[slices.IndexFunc(b.requests, func(other request) bool { return other.id == q.id })].SentAt()
}

// endOfWork returns when the holder next leaves a section or, if it has none, writes.
func (b *baseline) endOfWork(from clock.Duration) clock.Duration {
	if i := slices.IndexFunc(b.sections, func(s span) bool { return s.until > from }); i >= 0 {
		return b.sections[i].until
	}
	return b.nextEnd(from)
}

// requestsOfWork returns those from some time to the end of the work.
func (b *baseline) requestsOfWork(from clock.Duration) []request {
	end := b.endOfWork(from)
	return slices.DeleteFunc(slices.Clone(b.allRequests), func(q request) bool { return q.answered <= from || q.answered > end })
}
