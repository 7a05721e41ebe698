package aim

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// This file measures the margin after one anchor, and runs holder and rival together.

// A measured is an anchor with what it has shown.
type measured struct {
	*edge
	first  arrival // the earliest rival, with a holder that nothing holds up
	latest departure
	stop   clock.Duration // when the holder last works, however it is held up
}

// measureAnchor returns what an anchor shows, and its result if that has a margin. Last is an earlier one, or nil.
// Known are the findings of other seeds.
func (m *measurement) measureAnchor(st *stage, a anchor, last *measured, known []finding) (f finding, _ *measured) {
	f = finding{seed: m.staging.seed, alone: st.alone, bare: len(st.outsiders) > 0}
	if !f.alone && !f.bare {
		answered, all := st.voters()
		f.spare, f.hasStandIn = len(all) > 0, answered < len(all)
	}
	if last != nil && m.changesNothing(last, a) {
		f.idle = true
		return f, nil
	}
	r, why := m.findLease(st, a)
	f.why = why
	if f.why == NoRivalGetsIn && st.followsUser {
		f.why = WaitsForUser
	}
	if f.why != Done {
		return f, nil
	}
	m.planIfLonger(r)
	if r.first.inside || r.first.last() > r.beyond() {
		f.why = NoDeadline
		return f, nil
	}
	lease := r.first.begins - r.cut()
	f.works, f.prompt, r.stop = r.first.last()-r.cut(), r.first.prompt, r.first.last()
	f.rivalWaits = r.first.due > 0 && !r.first.isAtEdge
	if i := slices.IndexFunc(known, func(other finding) bool { return other.hasHolderOf(f) }); i >= 0 {
		margin := *known[i].margin
		margin.Is, margin.Lease, margin.Ending = margin.Is+lease-margin.Lease, lease, r.first.ending
		margin.In, margin.Holder = r.scenarioOf(r.first.trial), st.holder
		if margin.Is >= 0 { // or the holder must be held up again, for a collision
			f.margin, f.why, f.unmoved = &margin, known[i].why, true
			return f, r
		}
	}
	r.latest = r.edge.latest(r.first.sighting)
	r.stop = r.latest.last()
	f.unmoved = r.stop == r.first.last()
	m.scale, m.lease, m.deadline = r.scale, lease, r.deadline
	f.margin = &Margin{
		Is: r.first.begins - r.latest.last(), Lease: lease, In: r.scenarioOf(r.latest.trial), Holder: st.holder, Ending: r.first.ending,
		Work: st.mark.name, Unfenced: st.mark.unfenced, FromReply: r.latest.tolerated > 0, ByReplies: r.latest.tolerated,
		OwnTTL: st.ownTTL, OwnFactor: st.ownFactor,
	}
	f.why = r.doubt(f.margin)
	if f.isNegative() && f.mayDoWithoutEnding(known) {
		f.excused = true
	} else if f.isNegative() && !m.OnlyMargin && !r.collide() {
		f.excused = st.mark.unfenced && r.first.rival.pause.For > 0 && r.latest.pause() == nil
	}
	m.noteOrigin(r)
	if !m.OnlyMargin && m.staging.seed == m.firstSeed() {
		r.strikeEdge()
	}
	return f, r
}

// findLease is findEarliestRival with longer and longer outages, until one outlasts the lease. A long-lived key may be a
// cache entry, so its TTL is tried only if the holder still works at the end of all others.
func (m *measurement) findLease(st *stage, a anchor) (r *measured, why Reason) {
	scales := m.scalesToMeasure(st.sc.Lock.TTL)
	for _, scale := range scales {
		if scale < min(m.scale, slices.Max(scales)) {
			continue
		}
		r, why = m.findEarliestRival(&edge{Search: m.Search, stage: st, anchor: a, scale: scale, deadline: m.deadline})
		outlasts := why == Done && (r.first.begins > r.beyond() || r.first.last() > r.beyond() && !r.first.inside)
		mayWorkLater := why == NoTrace && scale < max(slices.Max(m.knownTTLs(st.sc.Lock.TTL)), usualLease) && !m.settings.HasTTL
		if why != NoRivalGetsIn && !outlasts && !mayWorkLater || !m.mayRun() {
			break
		}
	}
	for _, scale := range m.unscaledTTLs(r.scale) {
		if why == NoRivalGetsIn && r.first.inside && r.canAfford(scale) {
			r, why = m.findEarliestRival(&edge{Search: m.Search, stage: st, anchor: a, scale: scale})
		}
	}
	return r, why
}

// canAfford reports whether trials of a longer scale would be of a usual size, even if the code is as active all the time.
func (e *edge) canAfford(scale clock.Duration) bool {
	const mostEvents = 200_000
	return e.run != nil && clock.Duration(e.run.History.Len())*(scale/e.scale) <= mostEvents
}

// planIfLonger plans the faults for a lease that no fault of the search has outlasted so far.
func (m *measurement) planIfLonger(r *measured) {
	lease := r.first.begins - r.cut()
	if r.first.isAtEdge && len(m.Rules.LockKeys) == 0 && !m.aimsOutageOf(lease) {
		m.planLease(lease)
	}
}

// seekCollision is measureAnchor for a margin that is known, and negative without any delay. It needs no bisection.
func (m *measurement) seekCollision(st *stage, a anchor, known finding) finding {
	r := &measured{edge: &edge{Search: m.Search, stage: st, anchor: a, scale: cmp.Or(m.scale, st.sc.Lock.TTL)}}
	natural := trial{rival: absent}
	trials := r.lateRivals(natural, r.cut()+known.margin.Lease+r.precision())
	known.excused = !r.runTogether(append([]trial{natural}, trials...))
	return known
}

// firstSeed returns that of the first stage.
func (m *measurement) firstSeed() uint64 {
	if findings := m.tallies[0].findings; len(findings) > 0 {
		return findings[0].seed
	}
	return m.staging.seed
}

// findEarliestRival is findRival, with each client as the first rival if they have different roles or the first does not get in.
func (m *measurement) findEarliestRival(e *edge) (*measured, Reason) {
	best := &measured{edge: e}
	why := best.findRival(m.lease)
	for n := 1; n < len(e.latecomers) && !e.isOnRequest() && (why == NoRivalGetsIn || m.hasRoles(m.piece)); n++ {
		e = new(*e)
		e.stage = e.withNextRival()
		other := &measured{edge: e}
		if other.findRival(m.lease) == Done && (why != Done || other.first.begins < best.first.begins-e.nudge()) {
			best, why = other, Done
		}
	}
	if why == Done && delaysRivals(m.staging.seed) {
		needsNoDelay := func(f finding) bool { return f.isNegative() && !delaysRivals(f.seed) }
		best.delayRival(&best.first, slices.ContainsFunc(m.tallies[0].findings, needsNoDelay))
	}
	return best, why
}

// findRival cuts the holder off, and finds the earliest rival. Lease is a guess, or 0.
func (r *measured) findRival(lease clock.Duration) Reason {
	plain := r.sight(trial{rival: absent})
	switch {
	case !plain.made:
		return NoOutage
	case plain.last() == 0:
		return NoTrace
	}
	r.noteEntry()
	guesses := []clock.Duration{lease}
	if fast := r.sc.Clients[r.rivals[0]].Clock.Rate; lease == 0 {
		guesses[0] = clock.Duration(fast.Reached(int64(r.scale)))
	}
	r.first = r.earliest(plain, guesses)
	switch {
	case r.first.begins == never:
		return NoRivalGetsIn
	case r.isAtOnce(r.first.begins) && r.first.ending.Kind == "" && r.lab.Status() == Searching:
		return NothingExcludes
	}
	return Done
}

// doubt returns why a margin may be too large, or Done.
//
// A holder that counts from a reply and sleeps for the rest of its lease shows no deadline to any pause. It can't be told
// from one that does some work without a look at the clock, so it counts only if its work fills most of the lease.
func (r *measured) doubt(m *Margin) Reason {
	best := &r.latest
	fillsLease := best.tolerated > 0 && 2*(r.first.last()-r.cut()) > m.Lease-best.tolerated
	switch {
	case best.last() >= r.beyond(): // the figure would be that of the search's horizon
		return NoDeadline
	case best.doubt != Done:
		return best.doubt
	case best.isRetried: // the requests between the retries may be late too
		return Retries
	case r.followsUser && !r.first.isAtEdge:
		return WaitsForUser
	case best.stops || fillsLease:
		return Done
	case r.settings.LongestPause < r.beyond()-r.cut():
		return NoPause
	case r.renewal != callID{}:
		return EndsEarly
	}
	return NoDeadline
}

// changesNothing reports whether holder and rival behave as before if the cut comes after a later anchor.
func (m *measurement) changesNothing(last *measured, a anchor) bool {
	e := *last.edge
	e.anchor = a
	s := e.sight(last.first.trial)
	moved := s.last() - last.first.last()
	if !s.made || !e.getsIn(s, last.first.sighting) || max(moved, -moved) >= e.nudge()/2 || last.first.knob == nil {
		return false
	}
	earlier := e.sight(last.first.knob(last.first.at - e.nudge())) // the request may have shortened the lease
	if earlier.begins <= last.first.begins-e.nudge()/2 || last.outlasts(&e, 0) {
		return false
	}
	late := e.sight(trial{rival: absent}.with(e.lateReply(e.groups()[0]), min(e.sc.Lock.TTL, e.scale)/20))
	return late.last() < s.last()+e.nudge()/2
}

// outlasts reports whether a holder that is cut off at another edge can work beyond the stop of this one, if that is some
// time later. Short work does not reach its deadline without a pause.
func (r *measured) outlasts(e *edge, later clock.Duration) bool {
	by := r.stop + later + e.nudge() - e.cut()
	if r.stop == r.first.last() || by < max(1, e.settings.ShortestPause) || by > e.settings.LongestPause {
		return false
	}
	s := e.sight(trial{rival: absent}.with(hold{kind: pauseAtCut, at: e.cut()}, by))
	return s.wrote >= s.resumed || s.since >= s.resumed
}

// isLike reports whether a later anchor gives the holder no more time than one that was measured, and the rival no less.
func (m *measurement) isLike(first *measured, a anchor) bool {
	e := *first.edge
	e.anchor = a
	if !e.alone || first.first.knob == nil {
		return false
	}
	by := a.at - first.at
	t := first.first.knob(first.first.at - e.nudge())
	t.rival = t.rival.later(by)
	s := e.sight(t)
	sameWork := s.last() <= first.stop-first.latest.tolerated+by+e.nudge()/2 && (s.wrote > 0) == (first.first.wrote > 0)
	return s.made && sameWork && s.begins > first.first.begins+by-e.nudge()/2 && !first.outlasts(&e, by)
}

// collide runs a rival that begins at its earliest together with a holder that works until its latest. A pause excuses
// sections that overlap, so it tries without first. It reports whether a run has failed.
func (r *measured) collide() bool {
	both := r.latest.trial
	natural := both.unpaused()
	natural.rival = r.first.unpaused.rival
	trials := []trial{natural}
	if both.rival.pause.For > 0 {
		trials = append(trials, r.lateRivals(natural, r.first.begins+r.precision())...)
	}
	trials = append(trials, r.punctualRivals(natural)...)
	if lease := r.first.begins - r.cut(); r.latest.tolerated > lease { // the holder may begin only when the rival is done
		trials = append(trials, natural.withDelaysUpTo(lease*3/4))
	}
	if delayed, ok := both.delayedInstead(); ok {
		delayed.rival = natural.rival
		trials = append(trials, delayed)
	}
	if both.pause() != nil || both.rival.pause.For > 0 {
		trials = append(trials, both)
	}
	return r.runTogether(trials)
}

func (r *measured) runTogether(trials []trial) (failed bool) {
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
			o := r.mark.handover(h, r.holder, r.begin, until)
			return o.last() - o.begins
		}
		// Shrinking keeps them crossed by as much, so the report shows how much margin is missing.
		if by := crossing(run.History); by > r.crossedBy {
			r.crossedBy = by
			r.lab.Prefer(func(h *history.History) bool { return crossing(h) >= by-min(by/50, 4*r.precision()) })
		}
	}
	return failed
}

// scenarioOf returns that of a trial which was made.
func (e *edge) scenarioOf(t trial) scenario.Scenario {
	if sc, _, ok := e.scenarioOfAnyLength(t); ok {
		return sc
	}
	return e.sc
}

// noteEntry remembers the first call of the last run with which the holder enters its section after the anchor.
func (e *edge) noteEntry() {
	entry := Target{Call: history.Call{Client: e.holder, Name: scenario.CallSection, Key: e.mark.name, At: int64(e.at)}}
	if n := e.run.find(&entry); n >= 0 {
		e.entered = new(e.run.target(n))
	}
}
