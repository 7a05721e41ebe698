package margin

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/internal/harness/ledger"
	"driftlock/internal/harness/target"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// This file measures the margin after one anchor, and runs holder and rival together.

// A cutResult is an anchor with what it has shown.
type cutResult struct {
	*cutSearch
	firstRival rivalEntry // the earliest rival, with a holder that nothing holds up
	lastWork   holderExit
	stopsAt    clock.Duration // when the holder last works, however it is held up
}

// measureCutPoint returns what an anchor shows, and its result if that has a margin. Last is an earlier one, or nil.
// Known are the findings of other seeds.
func (m *measurement) measureCutPoint(st *baseline, a cutPoint, last *cutResult, known []finding) (f finding, _ *cutResult) {
	f = finding{seed: m.spec.seed, alone: st.alone, bareMajority: len(st.unreachableVoters) > 0}
	if !f.alone && !f.bareMajority {
		answered, all := st.voters()
		f.hasSpareVoters, f.hasStandIn = len(all) > 0, answered < len(all)
	}
	if last != nil && m.changesNothing(last, a) {
		f.idle = true
		return f, nil
	}
	r, why := m.findLease(st, a)
	f.skipReason = why
	if f.skipReason == ledger.NoRivalGetsIn && st.followsUser {
		f.skipReason = ledger.WaitsForUser
	}
	if f.skipReason != ledger.NotSkipped {
		return f, nil
	}
	m.planIfLonger(r)
	if r.firstRival.isStillInside || r.firstRival.lastWorked() > r.horizon() {
		f.skipReason = ledger.NoDeadline
		return f, nil
	}
	lease := r.firstRival.rivalBegins - r.cut()
	f.works, f.isPrompt, r.stopsAt = r.firstRival.lastWorked()-r.cut(), r.firstRival.isPrompt, r.firstRival.lastWorked()
	f.rivalWaits = r.firstRival.due > 0 && !r.firstRival.isAtExpiry
	if i := slices.IndexFunc(known, func(other finding) bool { return other.hasHolderOf(f) }); i >= 0 {
		same := *known[i].margin
		same.Is, same.Lease, same.Ending = same.Is+lease-same.Lease, lease, r.firstRival.grantorFault
		same.In, same.Holder = r.scenarioOf(r.firstRival.trial), st.holder
		if same.Is >= 0 { // or the holder must be held up again, for a collision
			f.margin, f.skipReason, f.unmoved = &same, known[i].skipReason, true
			return f, r
		}
	}
	r.lastWork = r.cutSearch.findLastWork(r.firstRival.trialResult)
	r.stopsAt = r.lastWork.lastWorked()
	f.unmoved = r.stopsAt == r.firstRival.lastWorked()
	m.scale, m.lease, m.deadline = r.scale, lease, r.deadline
	f.margin = &ledger.Margin{
		Is: r.firstRival.rivalBegins - r.lastWork.lastWorked(), Lease: lease, In: r.scenarioOf(r.lastWork.trial), Holder: st.holder, Ending: r.firstRival.grantorFault,
		Work: st.work.Name, Unfenced: st.work.unfenced, FromReply: r.lastWork.byLateReplies > 0, ByReplies: r.lastWork.byLateReplies,
		OwnTTL: st.ownTTL, OwnFactor: st.ownFactor,
	}
	f.skipReason = r.skipReason(f.margin)
	if f.isNegative() && f.mayDoWithoutGrantorFault(known) {
		f.excused = true
	} else if f.isNegative() && !m.OnlyMargin && !r.provokeOverlap() {
		f.excused = st.work.unfenced && r.firstRival.rival.pause.For > 0 && r.lastWork.pause() == nil
	}
	m.noteOrigin(r)
	if !m.OnlyMargin && m.spec.seed == m.firstSeed() {
		m.followUps = append(m.followUps, r.followUps()...)
	}
	return f, r
}

// findLease is findEarliestRival with longer and longer outages, until one outlasts the lease. A long-lived key may be a
// cache entry, so its TTL is tried only if the holder still works at the end of all others.
func (m *measurement) findLease(st *baseline, a cutPoint) (r *cutResult, why ledger.Reason) {
	scales := m.scalesToMeasure(st.sc.Lock.TTL)
	for _, scale := range scales {
		if scale < min(m.scale, slices.Max(scales)) {
			continue
		}
		r, why = m.findEarliestRival(&cutSearch{env: m.env, baseline: st, cutPoint: a, scale: scale, deadline: m.deadline})
		outlasts := why == ledger.NotSkipped && (r.firstRival.rivalBegins > r.horizon() || r.firstRival.lastWorked() > r.horizon() && !r.firstRival.isStillInside)
		mayWorkLater := why == ledger.NoTrace && scale < max(slices.Max(m.knownTTLs(st.sc.Lock.TTL)), usualLease) && !m.settings.HasTTL
		if why != ledger.NoRivalGetsIn && !outlasts && !mayWorkLater || !m.mayRun() {
			break
		}
	}
	for _, scale := range m.unscaledTTLs(r.scale) {
		if why == ledger.NoRivalGetsIn && r.firstRival.isStillInside && r.canAfford(scale) {
			r, why = m.findEarliestRival(&cutSearch{env: m.env, baseline: st, cutPoint: a, scale: scale})
		}
	}
	return r, why
}

// canAfford reports whether trials of a longer scale would be of a usual size, even if the code is as active all the time.
func (e *cutSearch) canAfford(scale clock.Duration) bool {
	const mostEvents = 200_000
	return e.lastRun != nil && clock.Duration(e.lastRun.History.Len())*(scale/e.scale) <= mostEvents
}

// planIfLonger plans the faults for a lease that no fault of the search has outlasted so far.
func (m *measurement) planIfLonger(r *cutResult) {
	lease := r.firstRival.rivalBegins - r.cut()
	if r.firstRival.isAtExpiry && len(m.Rules.LockKeys) == 0 && !m.runner.AimsOutageOf(lease) {
		m.runner.FoundLease(lease)
	}
}

// seekOverlap is measureAnchor for a margin that is known, and negative without any delay. It needs no bisection.
func (m *measurement) seekOverlap(st *baseline, a cutPoint, known finding) finding {
	r := &cutResult{cutSearch: &cutSearch{env: m.env, baseline: st, cutPoint: a, scale: cmp.Or(m.scale, st.sc.Lock.TTL)}}
	natural := trial{rival: unmovedRivals}
	trials := r.lateRivals(natural, r.cut()+known.margin.Lease+r.precision())
	known.excused = !r.runOverlaps(append([]trial{natural}, trials...))
	return known
}

// firstSeed returns that of the first stage.
func (m *measurement) firstSeed() uint64 {
	if findings := m.entries[0].findings; len(findings) > 0 {
		return findings[0].seed
	}
	return m.spec.seed
}

// findEarliestRival is findRival, with each client as the first rival if they have different roles or the first does not get in.
func (m *measurement) findEarliestRival(e *cutSearch) (*cutResult, ledger.Reason) {
	best := &cutResult{cutSearch: e}
	why := best.findRival(m.lease)
	for n := 1; n < len(e.lateStarters) && !e.isOnRequest() && (why == ledger.NoRivalGetsIn || m.HasRoles); n++ {
		e = new(*e)
		e.baseline = e.withNextRival()
		other := &cutResult{cutSearch: e}
		if other.findRival(m.lease) == ledger.NotSkipped && (why != ledger.NotSkipped || other.firstRival.rivalBegins < best.firstRival.rivalBegins-e.smallDelay()) {
			best, why = other, ledger.NotSkipped
		}
	}
	if why == ledger.NotSkipped && delaysRivals(m.spec.seed) {
		needsNoDelay := func(f finding) bool { return f.isNegative() && !delaysRivals(f.seed) }
		best.delayRival(&best.firstRival, slices.ContainsFunc(m.entries[0].findings, needsNoDelay))
	}
	return best, why
}

// findRival cuts the holder off, and finds the earliest rival. Lease is a guess, or 0.
func (r *cutResult) findRival(lease clock.Duration) ledger.Reason {
	plain := r.runTrial(trial{rival: unmovedRivals})
	switch {
	case !plain.ran:
		return ledger.NoOutage
	case plain.lastWorked() == 0:
		return ledger.NoTrace
	}
	r.noteEntry()
	guesses := []clock.Duration{lease}
	if fast := r.sc.Clients[r.rivals[0]].Clock.Rate; lease == 0 {
		guesses[0] = clock.Duration(fast.Reached(int64(r.scale)))
	}
	r.firstRival = r.findFirstRival(plain, guesses)
	switch {
	case r.firstRival.rivalBegins == never:
		return ledger.NoRivalGetsIn
	case r.isAtOnce(r.firstRival.rivalBegins) && r.firstRival.grantorFault.Kind == "" && r.runner.Status() == target.Searching:
		return ledger.NothingExcludes
	}
	return ledger.NotSkipped
}

// skipReason returns why a margin may be too large, or Done.
//
// A holder that counts from a reply and sleeps for the rest of its lease shows no deadline to any pause. It can't be told
// from one that does some work without a look at the clock, so it counts only if its work fills most of the lease.
func (r *cutResult) skipReason(m *ledger.Margin) ledger.Reason {
	best := &r.lastWork
	fillsLease := best.byLateReplies > 0 && 2*(r.firstRival.lastWorked()-r.cut()) > m.Lease-best.byLateReplies
	switch {
	case best.lastWorked() >= r.horizon(): // the figure would be that of the search's horizon
		return ledger.NoDeadline
	case best.skipReason != ledger.NotSkipped:
		return best.skipReason
	case best.isRetried: // the requests between the retries may be late too
		return ledger.Retries
	case r.followsUser && !r.firstRival.isAtExpiry:
		return ledger.WaitsForUser
	case best.hasDeadline || fillsLease:
		return ledger.NotSkipped
	case r.settings.LongestPause < r.horizon()-r.cut():
		return ledger.NoPause
	case r.renewal != target.CallID{}:
		return ledger.EndsEarly
	}
	return ledger.NoDeadline
}

// changesNothing reports whether holder and rival behave as before if the cut comes after a later anchor.
func (m *measurement) changesNothing(last *cutResult, a cutPoint) bool {
	e := *last.cutSearch
	e.cutPoint = a
	s := e.runTrial(last.firstRival.trial)
	moved := s.lastWorked() - last.firstRival.lastWorked()
	if !s.ran || !e.getsIn(s, last.firstRival.trialResult) || max(moved, -moved) >= e.smallDelay()/2 || last.firstRival.trialAt == nil {
		return false
	}
	earlier := e.runTrial(last.firstRival.trialAt(last.firstRival.at - e.smallDelay())) // the request may have shortened the lease
	if earlier.rivalBegins <= last.firstRival.rivalBegins-e.smallDelay()/2 || last.canWorkLaterAt(&e, 0) {
		return false
	}
	late := e.runTrial(trial{rival: unmovedRivals}.with(e.lateReply(e.groups()[0]), min(e.sc.Lock.TTL, e.scale)/20))
	return late.lastWorked() < s.lastWorked()+e.smallDelay()/2
}

// canWorkLaterAt reports whether a holder that is cut off at another edge can work beyond the stop of this one, if that is some
// time later. Short work does not reach its deadline without a pause.
func (r *cutResult) canWorkLaterAt(e *cutSearch, later clock.Duration) bool {
	by := r.stopsAt + later + e.smallDelay() - e.cut()
	if r.stopsAt == r.firstRival.lastWorked() || by < max(1, e.settings.ShortestPause) || by > e.settings.LongestPause {
		return false
	}
	s := e.runTrial(trial{rival: unmovedRivals}.with(holderDelay{kind: pauseAtCut, at: e.cut()}, by))
	return s.lastWrite >= s.resumed || s.enteredAt >= s.resumed
}

// isLike reports whether a later anchor gives the holder no more time than one that was measured, and the rival no less.
func (m *measurement) isLike(first *cutResult, a cutPoint) bool {
	e := *first.cutSearch
	e.cutPoint = a
	if !e.alone || first.firstRival.trialAt == nil {
		return false
	}
	by := a.lastAnswered - first.lastAnswered
	t := first.firstRival.trialAt(first.firstRival.at - e.smallDelay())
	t.rival = t.rival.later(by)
	s := e.runTrial(t)
	sameWork := s.lastWorked() <= first.stopsAt-first.lastWork.byLateReplies+by+e.smallDelay()/2 && (s.lastWrite > 0) == (first.firstRival.lastWrite > 0)
	return s.ran && sameWork && s.rivalBegins > first.firstRival.rivalBegins+by-e.smallDelay()/2 && !first.canWorkLaterAt(&e, by)
}

// provokeOverlap runs a rival that begins at its earliest together with a holder that works until its latest. A pause excuses
// sections that overlap, so it tries without first. It reports whether a run has failed.
func (r *cutResult) provokeOverlap() bool {
	both := r.lastWork.trial
	natural := both.unpaused()
	natural.rival = r.firstRival.unpaused.rival
	trials := []trial{natural}
	if both.rival.pause.For > 0 {
		trials = append(trials, r.lateRivals(natural, r.firstRival.rivalBegins+r.precision())...)
	}
	trials = append(trials, r.punctualRivals(natural)...)
	if lease := r.firstRival.rivalBegins - r.cut(); r.lastWork.byLateReplies > lease { // the holder may begin only when the rival is done
		trials = append(trials, natural.withDelaysUpTo(lease*3/4))
	}
	if delayed, ok := both.delayedInstead(); ok {
		delayed.rival = natural.rival
		trials = append(trials, delayed)
	}
	if both.pause() != nil || both.rival.pause.For > 0 {
		trials = append(trials, both)
	}
	return r.runOverlaps(trials)
}

func (r *cutResult) runOverlaps(trials []trial) (failed bool) {
	for _, t := range trials {
		run := r.try(r.scenario(t))
		_, until := r.outage(t)
		isAtEdge := run != nil && run.Failed && run.FailedAt < until // and not at that of a later lease, by chance
		failed = failed || isAtEdge || run != nil && run.Accepted
		r.hasAcceptedOverlap = r.hasAcceptedOverlap || run != nil && run.Accepted
		if !isAtEdge {
			continue
		}
		crossing := func(h *history.History) clock.Duration {
			o := r.work.timesIn(h, r.holder, r.workBegins, until)
			return o.lastWorked() - o.rivalBegins
		}
		// Shrinking keeps them crossed by as much, so the report shows how much margin is missing.
		if by := crossing(run.History); by > r.overlap {
			r.overlap = by
			r.runner.Prefer(func(h *history.History) bool { return crossing(h) >= by-min(by/50, 4*r.precision()) })
		}
	}
	return failed
}

// scenarioOf returns that of a trial which was made.
func (e *cutSearch) scenarioOf(t trial) scenario.Scenario {
	if sc, _, ok := e.scenarioOfAnyLength(t); ok {
		return sc
	}
	return e.sc
}

// noteEntry remembers the first call of the last run with which the holder enters its section after the anchor.
func (e *cutSearch) noteEntry() {
	entry := target.Target{Call: history.Call{Client: e.holder, Name: scenario.CallSection, Key: e.work.Name, At: int64(e.lastAnswered)}}
	if n := e.lastRun.Find(&entry); n >= 0 {
		e.entered = new(e.lastRun.Target(n))
	}
}
