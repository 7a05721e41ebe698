package margin

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/outcome/target"
)

// One run doesn't settle a margin, because the code may draw its waits, and a renewal may give a shorter lease than the
// grant. So this file repeats the measurement with one seed after another, and keeps estimates for the grant and for each
// distinct renewal. For example:
//
//	seed 1  after the grant 905 ms, after the renewal 905 ms
//	seed 2  after the grant 905 ms, after the renewal 870 ms. The grant's margin is confirmed
//	seed 3  only the renewal is measured, and has 870 ms again. Now that is confirmed too
//
// The measurement also ends at the limits below, or when its budget of runs is spent. The package comment describes how
// one estimate is found.

const (
	// maxRequests is how many distinct requests during the work are examined. Most renew nothing, which a few trials show.
	maxRequests = 200

	// maxSeedsToConfirm is within how many seeds the least margin must be seen twice. More would confirm more margins of code
	// that draws its waits, and make each margin that never repeats cost more.
	maxSeedsToConfirm = 8

	// maxSeedsForOverlap is in how many seeds a negative margin may find a rival that asks at the right moment without a
	// pause. More would turn more warnings into violations, and slow down each test that only warns.
	maxSeedsForOverlap = 24
)

// A measurement is the state of one call of Measure.
type measurement struct {
	*env
	budget    *budget
	spec      baselineSpec
	origins   []candidateRun      // for the refuter
	byRequest []*requestEstimates // the grant's, and those of the renewals
	followUps []FollowUp
	guesses   leaseGuesses
}

// isOpen reports whether another seed may show more. After a violation, only a better report is of use.
func (m *measurement) isOpen(t *requestEstimates) bool {
	seeksOverlap := len(t.estimates) > 0 && t.seeksOverlap()
	if m.testbed.Status() != target.Searching {
		return seeksOverlap && m.spec.seed <= maxSeedsForOverlap && m.mayRun() && !m.hasShownOverlap()
	}
	isUnknown := len(t.estimates) == 0 || !t.isConfirmed() || t.lacksBareMajority() || t.hasHiddenHolder()
	return isUnknown && m.spec.seed <= maxSeedsToConfirm || seeksOverlap && m.spec.seed <= maxSeedsForOverlap
}

// run measures with one seed after another, for as long as the margin after some request is open.
func (m *measurement) run() {
	var ttls seenTTLs
	for ; slices.ContainsFunc(m.byRequest, m.isOpen) && m.budget.allowsMore(); m.spec.seed++ {
		b := m.findBaseline(&m.spec)
		if b == nil {
			continue
		}
		m.measureSeed(b)
		ttls.add(b)
		m.spec.startsLate = m.spec.startsLate || m.byRequest[0].hasHiddenHolder()
		grant := m.byRequest[0].estimates
		switch {
		case len(grant) == 0:
		case b.hasServices && grant[0].margin == nil && m.budget.allowsMore(): // one of those may renew the lease after all
			m.spec.cutsOffServices = true
			for _, t := range m.byRequest {
				t.estimates = nil
			}
		case b.alone && !grant[0].isPrompt:
			m.spec.clients = max(m.spec.clients, 3) // a second rival may be earlier
		}
	}
	if ttls.mayBeDrawn() && m.testbed.Status() == target.Searching && m.budget.allowsMore() {
		m.measureExtremeTTLs(ttls)
	}
	if m.budget.hasRefused { // the other entries say that renewals may be missing
		isUnreached := func(t *requestEstimates) bool { return t.Renewal != "" && len(t.estimates) == 0 }
		m.byRequest = slices.DeleteFunc(m.byRequest, isUnreached)
	}
	conclude(m.byRequest, m.testbed.Status() == target.Late, m.budget.hasRefused)
	m.noteUntriedDrift()
}

// measureSeed measures a baseline, and the same with a bare majority. A further seed needs only the baseline that has
// had the least margin, once a bare majority has shown one and two seeds agree.
func (m *measurement) measureSeed(b *baseline) {
	open := slices.DeleteFunc(slices.Clone(m.byRequest), func(t *requestEstimates) bool { return !m.isOpen(t) })
	wanted := func(bare bool) func(*requestEstimates) bool {
		return func(t *requestEstimates) bool {
			if len(t.estimates) == 0 || t.estimates[0].seed == m.spec.seed {
				return true
			}
			return slices.Contains(open, t) && t.wants(bare)
		}
	}
	m.measureBaseline(b, wanted(false))
	if !slices.ContainsFunc(m.byRequest, wanted(true)) || m.hasShownOverlap() {
		return
	}
	if bare := m.withBareMajority(b); bare != nil {
		m.measureBaseline(bare, wanted(true))
	}
}

// hasShownOverlap reports whether the search has failed in a run in which holder and rival overlap.
func (m *measurement) hasShownOverlap() bool { return m.overlap > 0 }

// measureBaseline measures the grant, and the first of each distinct renewal. Later ones are measured if they differ.
func (m *measurement) measureBaseline(b *baseline, wanted func(*requestEstimates) bool) {
	m.show(func(o Observer) { o.seeBaseline(b) })
	grant, ok := b.grant()
	if !ok {
		f := estimate{skipReason: searchplan.NoRequest, seed: m.spec.seed, alone: b.alone}
		m.byRequest[0].estimates = append(m.byRequest[0].estimates, f)
		return
	}
	var last *cutResult // the latest cut point that has a margin
	note := func(t *requestEstimates, a cutPoint) *cutResult {
		if !m.budget.allowsMore() {
			return nil
		}
		if known, ok := t.lacksOnlyOverlap(m.testbed.Status() == target.Violated); ok {
			drifting, at, _ := m.withDriftAtRenewal(b, a, known.margin.Lease)
			t.estimates = append(t.estimates, m.seekOverlap(drifting, at, known))
			return nil
		}
		m.show(func(o Observer) { o.seeCutPoint(a) })
		f, result := m.measureCutPoint(b, a, last, t.estimates)
		if result != nil {
			f = m.remeasureWithDrift(f, result, t.estimates)
		}
		m.show(func(o Observer) { o.seeEstimate(f) })
		if !m.mayRun() { // a bisection that was cut short has shown nothing
			return nil
		}
		t.estimates = append(t.estimates, f)
		last = cmp.Or(result, last)
		return result
	}
	if wanted(m.byRequest[0]) {
		note(m.byRequest[0], grant)
	}
	renewals := b.renewals()
	m.byRequest[0].IsOnlyCutPoint = len(renewals) == 0 && len(m.byRequest) == 1
	for i, a := range renewals {
		isSame := func(other cutPoint) bool { return other.renewal == a.renewal }
		if slices.IndexFunc(renewals, isSame) < i || m.hasShownOverlap() {
			continue
		}
		t := m.estimatesOf(a.renewal)
		if t == nil || !wanted(t) {
			continue
		}
		first := note(t, a)
		for _, later := range b.samples(renewals[i+1:], isSame) {
			// In a loop of queries, only a later round may show an overlap that needs no pause.
			least, withNoPause := m.leastGaps()
			matters := len(t.estimates) > 0 && (!t.estimates[len(t.estimates)-1].idle || least < min(0, withNoPause))
			if matters && (first == nil || !first.repeatsAt(later)) {
				first = cmp.Or(note(t, later), first)
			}
		}
	}
}

// samples returns some of the later cut points of one sort: the next and the last. Among peers other seeds take their
// place.
func (b *baseline) samples(points []cutPoint, isSame func(cutPoint) bool) []cutPoint {
	same := slices.DeleteFunc(slices.Clone(points), func(a cutPoint) bool { return !isSame(a) || !b.alone })
	return slices.Delete(same, min(1, len(same)), max(min(1, len(same)), len(same)-1))
}

// estimatesOf returns the estimates about a renewal, or nil if there are too many.
func (m *measurement) estimatesOf(id target.CallID) *requestEstimates {
	i := slices.IndexFunc(m.byRequest, func(t *requestEstimates) bool { return t.renewal == id })
	if i < 0 {
		i = len(m.byRequest)
		e := &searchplan.Entry{Subject: searchplan.Work, Name: m.Work.Name, Renewal: id.String()}
		m.byRequest = append(m.byRequest, &requestEstimates{Entry: e, renewal: id})
	}
	busy := slices.DeleteFunc(slices.Clone(m.byRequest[:i]), (*requestEstimates).isIdle)
	if len(busy) > searchplan.MaxRenewals || i > maxRequests {
		m.byRequest[i].estimates = []estimate{{skipReason: searchplan.Capped, alone: true}}
		return nil
	}
	return m.byRequest[i]
}

// measureCutPoint returns the estimate of a cut point, and its result if there is a margin. Last is the result of an
// earlier cut point, or nil. Known are the estimates of other seeds.
func (m *measurement) measureCutPoint(b *baseline, a cutPoint, last *cutResult, known []estimate) (estimate, *cutResult) {
	needsNoDelay := func(f estimate) bool { return f.isNegative() && !delaysRivals(f.seed) }
	job := cutPointJob{
		env: m.env, baseline: b, at: a, seed: m.spec.seed, guesses: m.guesses,
		earlier: last, otherSeeds: known,
		isTrustedTooLong: slices.ContainsFunc(m.byRequest[0].estimates, needsNoDelay),
	}
	job.leastGap, job.leastWithNoPause = m.leastGaps()
	f, r := job.measure()
	m.guesses = job.guesses
	if hasOwnTrials := r != nil && f.result == r; hasOwnTrials {
		m.keepForLater(r)
	}
	return f, r
}

// leastGaps returns the least margin that any estimate has shown so far, and the least one without NeedsPause.
func (m *measurement) leastGaps() (least, withNoPause clock.Duration) {
	least, withNoPause = never, never
	for _, t := range m.byRequest {
		for _, f := range t.estimates {
			if f.margin != nil {
				least = min(least, f.margin.Is)
			}
			if f.margin != nil && f.margin.NeedsPause == 0 {
				withNoPause = min(withNoPause, f.margin.Is)
			}
		}
	}
	return least, withNoPause
}

// keepForLater keeps a result as a starting point of the refuter. For the first seed, it also keeps the faults that the
// search should aim at this lease.
func (m *measurement) keepForLater(r *cutResult) {
	m.noteOrigin(r)
	if !m.OnlyMargin && m.spec.seed == m.firstSeed() {
		m.followUps = append(m.followUps, r.followUps()...)
	}
}

// firstSeed returns the first seed that has had a baseline.
func (m *measurement) firstSeed() uint64 {
	if estimates := m.byRequest[0].estimates; len(estimates) > 0 {
		return estimates[0].seed
	}
	return m.spec.seed
}
