package aim

import (
	"slices"
	"sort"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/redlock"
	"driftlock/sim/history"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// This file measures further names of a kind of work. The same lines may take "job-1" and "job-2" with settings from a table, but
// there may also be no end of such names. So the search takes the first few, and those with another TTL.

const usualNames, mostNames = 3, 6 // of one kind

// planSibling may plan the measurement of a piece for which a known kind stands.
func (s *Search) planSibling(kind workKind, r *Run, w marking) {
	sampled := s.work.sampled[kind]
	if s.isOver || len(sampled) >= mostNames || len(s.work.kinds) > MaxPieces || !HasRivals(&r.Scenario) {
		return
	}
	ttl := r.ttlBefore(w)
	isKnown := slices.ContainsFunc(sampled, func(other clock.Duration) bool { return other == ttl || isSimilar(other, ttl) })
	if isKnown && len(sampled) >= usualNames {
		return
	}
	s.work.sampled[kind] = append(sampled, ttl)
	sibling := workKind{piece: w.piece, stack: w.stack, isSibling: true}
	s.noteInputsOf(sibling, r, w)
	s.planMargin(sibling, anyone, true)
}

// ttlBefore returns the TTL of the last key that a client has set as a lock before a marking, or 0.
func (r *Run) ttlBefore(w marking) clock.Duration {
	const lookBack = 1000 // events
	all := r.History.All
	end := sort.Search(len(all), func(i int) bool { return all[i].At > w.At })
	for i := end - 1; i >= max(0, end-lookBack); i-- {
		e := &all[i]
		if e.Kind == history.Executed && e.Client == w.Client && node.Acquires(e.Op) && e.Status == redlock.Done {
			return min(clock.Duration(event.KeyTTL(e)), scenario.MaxSpan)
		}
	}
	return 0
}

// dropUnmeasuredSibling takes a sibling out of the ledger if the measurement has shown nothing about it, since its kind stands for
// it. Its name may be one that only a single run has. It reports whether it has done so.
func (m *measurement) dropUnmeasuredSibling() bool {
	showsSomething := func(t *tally) bool { return t.Margin != nil || t.mayHaveLessMargin() }
	if !m.piece.isSibling || slices.ContainsFunc(m.tallies, showsSomething) {
		return false
	}
	m.Entries = slices.DeleteFunc(m.Entries, m.owns)
	return true
}

// mayHaveLessMargin reports whether a measurement has ended with a doubt that the margin of similar work does not settle.
func (t *tally) mayHaveLessMargin() bool { return t.Reason.MayWorkLater() || t.Reason == OutOfTime }
