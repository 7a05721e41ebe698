package aim

import (
	"cmp"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/arith"
	"driftlock/sim/scenario"
)

// This file measures the drift margin of a piece of work, with one seed after another. The package comment has the method.

const (
	// MaxPieces is how many pieces of work are measured, and MaxRenewals how many distinct renewals of each.
	MaxPieces, MaxRenewals = 12, 12

	maxRequests = 200 // distinct ones during the work, most of which renew nothing
	opinions    = 8   // seeds in which a margin must be seen twice
	collisions  = 24  // seeds in which a negative margin may find a rival that needs no pause
)

// A Margin is the time from the last moment at which a holder works to the first at which a rival can.
type Margin struct {
	Is    clock.Duration `json:"is,omitzero"`
	Lease clock.Duration `json:"lease,omitzero"` // from the anchor until the rival begins

	In     scenario.Scenario `json:"in,omitzero"` // in which the holder works until its latest, and the rival begins at its earliest
	Holder int               `json:"holder,omitzero"`
	Ending scenario.Fault    `json:"ending,omitzero"` // of a machine that has made a promise, if the lease ends by that

	Work      string `json:"work,omitzero"`
	Unfenced  bool   `json:"unfenced,omitzero"`   // some of the work has no fencing token
	FromReply bool   `json:"from_reply,omitzero"` // the lease ends later for the holder if a reply is late

	ByReplies clock.Duration `json:"by_replies,omitzero"` // how much late replies have taken from the margin
	IsRefuted bool           `json:"refuted,omitzero"`    // the refuter has lowered the figure, so the true one may be lower still

	// If the lock is of package redlock, these are its TTL, and its drift factor in parts per billion.
	OwnTTL    clock.Duration `json:"own_ttl,omitzero"`
	OwnFactor int64          `json:"own_factor_ppb,omitzero"`
}

// Rounded returns the margin to about the precision with which it was measured.
func (m *Margin) Rounded() time.Duration {
	unit := min(time.Millisecond, time.Duration(arith.LastDigit(int64(m.Lease), 3)))
	return time.Duration(m.Is).Round(unit)
}

// HasLatency reports whether messages took more than next to no time.
func (m *Margin) HasLatency() (_ clock.Duration, has bool) {
	return latency(&m.In), latency(&m.In) > edgeLatency
}

// planMargin plans the measurement of a piece of work with each of the worst clocks.
func (s *Search) planMargin(p workKind, holder int, isNamesake bool) {
	e := Entry{Subject: Work, Name: p.name, CameLate: s.isOver, IsNamesake: isNamesake}
	switch {
	case s.isOver && s.lab.Status() == Late:
		s.add(&e).end(OutOfTime)
	case s.isOver:
		s.add(&e).end(NoCalmWork)
	case !HasRivals(new(s.together())):
		s.add(&e).end(NoRivals)
	case (len(s.work.families) > MaxPieces || isNamesake && len(s.work.kinds) > MaxPieces) && !s.Lifted:
		s.postpone(&e, Capped, func() { s.planMargin(p, holder, isNamesake) })
	default:
		order := priority{tier: s.marginTier()}
		if p.isSibling {
			order.rank++
		}
		for _, clocks := range s.worstClocks() {
			m := &measurement{Search: s, piece: p, staging: staging{clocks: clocks, seed: 1, holder: holder}}
			m.tallies = []*tally{{Entry: new(e)}}
			s.plan(m.tallies[0].Entry, order, m.run)
		}
	}
}

func (s *Search) marginTier() tier {
	if s.Rules.MinMargin != nil {
		return demandedMargins
	}
	return margins
}

// A measurement is that of one piece of work with some clocks.
type measurement struct {
	*Search
	piece   workKind
	staging staging
	origins []point  // for the refuter
	tallies []*tally // the grant's, and those of the renewals

	// These are guesses for the next anchor.
	scale           clock.Duration
	lease, deadline clock.Duration
}

// owns reports whether an entry of the ledger is of this measurement.
func (m *measurement) owns(e *Entry) bool {
	return slices.ContainsFunc(m.tallies, func(t *tally) bool { return t.Entry == e })
}

// isOpen reports whether another seed may show more. After a violation, only a better report is of use.
func (m *measurement) isOpen(t *tally) bool {
	seeksCollision := len(t.findings) > 0 && t.seeksCollision()
	if m.lab.Status() != Searching {
		return seeksCollision && m.staging.seed <= collisions && m.mayRun() && !m.isExplained()
	}
	isUnknown := len(t.findings) == 0 || !t.isConfirmed() || t.lacksBare() || t.hasHiddenHolder()
	return isUnknown && m.staging.seed <= opinions || seeksCollision && m.staging.seed <= collisions
}

// run measures with one seed after another, for as long as an entry is open.
func (m *measurement) run() Reason {
	m.staging.machines = m.clientsFor(m.piece)
	for ; slices.ContainsFunc(m.tallies, m.isOpen); m.staging.seed++ {
		st := m.findStage(m.piece, &m.staging)
		if st == nil {
			continue
		}
		m.measureSeed(st)
		m.staging.startsLate = m.staging.startsLate || m.tallies[0].hasHiddenHolder()
		grant := m.tallies[0].findings
		switch {
		case len(grant) == 0:
		case st.hasServices && grant[0].margin == nil: // one of those may renew the lease after all
			m.staging.cutsOffServices = true
			for _, t := range m.tallies {
				t.findings = nil
			}
		case st.alone && !grant[0].prompt:
			m.staging.machines = max(m.staging.machines, 3) // a second rival may be earlier
		}
	}
	conclude(m.tallies, m.lab.Status() == Late)
	if !m.dropRedundantSample() && !m.dropUnmeasuredSibling() {
		m.planRefutation()
	}
	return Done
}

// measureSeed measures a stage, and the same with a bare majority. A second opinion needs only the one that has had the
// least margin, once a bare majority has shown one.
func (m *measurement) measureSeed(st *stage) {
	open := slices.DeleteFunc(slices.Clone(m.tallies), func(t *tally) bool { return !m.isOpen(t) })
	wanted := func(bare bool) func(*tally) bool {
		return func(t *tally) bool {
			if len(t.findings) == 0 || t.findings[0].seed == m.staging.seed {
				return true
			}
			return slices.Contains(open, t) && t.wants(bare)
		}
	}
	m.measureStage(st, wanted(false))
	if !slices.ContainsFunc(m.tallies, wanted(true)) || m.isExplained() {
		return
	}
	if bare := m.withBareMajority(st); bare != nil {
		m.measureStage(bare, wanted(true))
	}
}

// isExplained reports whether the search has failed in a run in which holder and rival cross.
func (m *measurement) isExplained() bool { return m.crossedBy > 0 }

// measureStage measures the grant, and the first of each distinct renewal. Later ones are measured if they differ.
func (m *measurement) measureStage(st *stage, wanted func(*tally) bool) {
	grant, ok := st.grant()
	if !ok {
		m.tallies[0].findings = append(m.tallies[0].findings, finding{why: NoRequest, seed: m.staging.seed, alone: st.alone})
		return
	}
	var last *measured // the latest anchor that has a margin
	note := func(t *tally, a anchor) *measured {
		if known, ok := t.lacksOnlyCollision(m.lab.Status() == Violated); ok {
			t.findings = append(t.findings, m.seekCollision(st, a, known))
			return nil
		}
		f, result := m.measureAnchor(st, a, last, t.findings)
		if !m.mayRun() { // a bisection that was cut short has shown nothing
			return nil
		}
		t.findings = append(t.findings, f)
		last = cmp.Or(result, last)
		return result
	}
	if wanted(m.tallies[0]) {
		note(m.tallies[0], grant)
	}
	renewals := st.renewals()
	for i, a := range renewals {
		isSame := func(other anchor) bool { return other.renewal == a.renewal }
		if slices.IndexFunc(renewals, isSame) < i || m.isExplained() {
			continue
		}
		t := m.tallyOf(a.renewal)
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
func (st *stage) samples(anchors []anchor, isSame func(anchor) bool) []anchor {
	same := slices.DeleteFunc(slices.Clone(anchors), func(a anchor) bool { return !isSame(a) || !st.alone })
	return slices.Delete(same, min(1, len(same)), max(min(1, len(same)), len(same)-1))
}

// tallyOf returns that of a renewal, or nil if there are too many.
func (m *measurement) tallyOf(id callID) *tally {
	i := slices.IndexFunc(m.tallies, func(t *tally) bool { return t.renewal == id })
	if i < 0 {
		i = len(m.tallies)
		e := m.add(&Entry{Subject: Work, Name: m.piece.name, Renewal: id.String(), IsNamesake: m.tallies[0].IsNamesake})
		m.tallies = append(m.tallies, &tally{Entry: e, renewal: id})
	}
	busy := slices.DeleteFunc(slices.Clone(m.tallies[:i]), (*tally).isIdle)
	if len(busy) > MaxRenewals || i > maxRequests {
		m.tallies[i].findings = []finding{{why: Capped, alone: true}}
		return nil
	}
	return m.tallies[i]
}
