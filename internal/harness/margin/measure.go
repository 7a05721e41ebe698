package margin

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/internal/harness/ledger"
	"driftlock/internal/harness/target"
)

// This file measures the drift margin of a piece of work, with one seed after another. The package comment has the method.

const (
	// MaxRenewals is how many distinct renewals of a piece of work are measured.
	MaxRenewals = 12

	maxRequests        = 200 // distinct ones during the work, most of which renew nothing
	maxSeedsToConfirm  = 8   // seeds in which a margin must be seen twice
	maxSeedsForOverlap = 24  // seeds in which a negative margin may find a rival that needs no pause
)

// A measurement is that of one piece of work with some clocks.
type measurement struct {
	*env
	spec      baselineSpec
	origins   []candidateRun   // for the refuter
	entries   []*entryFindings // the grant's, and those of the renewals
	followUps []FollowUp

	// These are guesses for the next anchor.
	scale           clock.Duration
	lease, deadline clock.Duration
}

// isOpen reports whether another seed may show more. After a violation, only a better report is of use.
func (m *measurement) isOpen(t *entryFindings) bool {
	seeksCollision := len(t.findings) > 0 && t.seeksOverlap()
	if m.runner.Status() != target.Searching {
		return seeksCollision && m.spec.seed <= maxSeedsForOverlap && m.mayRun() && !m.hasShownOverlap()
	}
	isUnknown := len(t.findings) == 0 || !t.isConfirmed() || t.lacksBareMajority() || t.hasHiddenHolder()
	return isUnknown && m.spec.seed <= maxSeedsToConfirm || seeksCollision && m.spec.seed <= maxSeedsForOverlap
}

// run measures with one seed after another, for as long as an entry is open.
func (m *measurement) run() {
	for ; slices.ContainsFunc(m.entries, m.isOpen); m.spec.seed++ {
		st := m.findBaseline(&m.spec)
		if st == nil {
			continue
		}
		m.measureSeed(st)
		m.spec.startsLate = m.spec.startsLate || m.entries[0].hasHiddenHolder()
		grant := m.entries[0].findings
		switch {
		case len(grant) == 0:
		case st.hasServices && grant[0].margin == nil: // one of those may renew the lease after all
			m.spec.cutsOffServices = true
			for _, t := range m.entries {
				t.findings = nil
			}
		case st.alone && !grant[0].isPrompt:
			m.spec.clients = max(m.spec.clients, 3) // a second rival may be earlier
		}
	}
	conclude(m.entries, m.runner.Status() == target.Late)
}

// measureSeed measures a stage, and the same with a bare majority. A second opinion needs only the one that has had the
// least margin, once a bare majority has shown one.
func (m *measurement) measureSeed(st *baseline) {
	open := slices.DeleteFunc(slices.Clone(m.entries), func(t *entryFindings) bool { return !m.isOpen(t) })
	wanted := func(bare bool) func(*entryFindings) bool {
		return func(t *entryFindings) bool {
			if len(t.findings) == 0 || t.findings[0].seed == m.spec.seed {
				return true
			}
			return slices.Contains(open, t) && t.wants(bare)
		}
	}
	m.measureBaseline(st, wanted(false))
	if !slices.ContainsFunc(m.entries, wanted(true)) || m.hasShownOverlap() {
		return
	}
	if bare := m.withBareMajority(st); bare != nil {
		m.measureBaseline(bare, wanted(true))
	}
}

// hasShownOverlap reports whether the search has failed in a run in which holder and rival cross.
func (m *measurement) hasShownOverlap() bool { return m.overlap > 0 }

// measureBaseline measures the grant, and the first of each distinct renewal. Later ones are measured if they differ.
func (m *measurement) measureBaseline(st *baseline, wanted func(*entryFindings) bool) {
	grant, ok := st.grant()
	if !ok {
		m.entries[0].findings = append(m.entries[0].findings, finding{skipReason: ledger.NoRequest, seed: m.spec.seed, alone: st.alone})
		return
	}
	var last *cutResult // the latest anchor that has a margin
	note := func(t *entryFindings, a cutPoint) *cutResult {
		if known, ok := t.lacksOnlyOverlap(m.runner.Status() == target.Violated); ok {
			t.findings = append(t.findings, m.seekOverlap(st, a, known))
			return nil
		}
		f, result := m.measureCutPoint(st, a, last, t.findings)
		if !m.mayRun() { // a bisection that was cut short has shown nothing
			return nil
		}
		t.findings = append(t.findings, f)
		last = cmp.Or(result, last)
		return result
	}
	if wanted(m.entries[0]) {
		note(m.entries[0], grant)
	}
	renewals := st.renewals()
	for i, a := range renewals {
		isSame := func(other cutPoint) bool { return other.renewal == a.renewal }
		if slices.IndexFunc(renewals, isSame) < i || m.hasShownOverlap() {
			continue
		}
		t := m.entryOf(a.renewal)
		if t == nil || !wanted(t) {
			continue
		}
		first := note(t, a)
		for _, later := range st.samples(renewals[i+1:], isSame) {
			if len(t.findings) > 0 && !t.findings[len(t.findings)-1].idle && (first == nil || !m.isLike(first, later)) {
				first = cmp.Or(note(t, later), first)
			}
		}
	}
}

// samples returns some of the later anchors of one sort: the next and the last. Among peers other seeds take their place.
func (st *baseline) samples(anchors []cutPoint, isSame func(cutPoint) bool) []cutPoint {
	same := slices.DeleteFunc(slices.Clone(anchors), func(a cutPoint) bool { return !isSame(a) || !st.alone })
	return slices.Delete(same, min(1, len(same)), max(min(1, len(same)), len(same)-1))
}

// entryOf returns that of a renewal, or nil if there are too many.
func (m *measurement) entryOf(id target.CallID) *entryFindings {
	i := slices.IndexFunc(m.entries, func(t *entryFindings) bool { return t.renewal == id })
	if i < 0 {
		i = len(m.entries)
		e := &ledger.Entry{Subject: ledger.Work, Name: m.Work.Name, Renewal: id.String()}
		m.entries = append(m.entries, &entryFindings{Entry: e, renewal: id})
	}
	busy := slices.DeleteFunc(slices.Clone(m.entries[:i]), (*entryFindings).isIdle)
	if len(busy) > MaxRenewals || i > maxRequests {
		m.entries[i].findings = []finding{{skipReason: ledger.Capped, alone: true}}
		return nil
	}
	return m.entries[i]
}
