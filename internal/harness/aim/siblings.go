package aim

import (
	"slices"
	"sort"

	"driftlock/clock"
	"driftlock/internal/harness/ledger"
	"driftlock/internal/harness/margin"
	"driftlock/internal/harness/target"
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
func (s *Search) planSibling(kind target.WorkKind, r *target.Run, w target.Mark) {
	sampled := s.work.sampled[kind]
	if s.isOver || len(sampled) >= mostNames || len(s.work.kinds) > MaxPieces || !target.HasRivals(&r.Scenario) {
		return
	}
	ttl := ttlBefore(r, w)
	isKnown := slices.ContainsFunc(sampled, func(other clock.Duration) bool { return other == ttl || isSimilar(other, ttl) })
	if isKnown && len(sampled) >= usualNames {
		return
	}
	s.work.sampled[kind] = append(sampled, ttl)
	sibling := target.WorkKind{Work: w.Work, Stack: w.Stack, IsSibling: true}
	s.noteInputsOf(sibling, r, w)
	s.planMargin(sibling, margin.AnyHolder, true)
}

// ttlBefore returns the TTL of the last key that a client has set as a lock before a marking, or 0.
func ttlBefore(r *target.Run, w target.Mark) clock.Duration {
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
func (s *Search) dropUnmeasuredSibling(kind target.WorkKind, own []*ledger.Entry) bool {
	showsSomething := func(t *ledger.Entry) bool { return t.Margin != nil || mayHaveLessMargin(t) }
	if !kind.IsSibling || slices.ContainsFunc(own, showsSomething) {
		return false
	}
	s.Entries = slices.DeleteFunc(s.Entries, func(e *ledger.Entry) bool { return slices.Contains(own, e) })
	return true
}

// mayHaveLessMargin reports whether a measurement has ended with a doubt that the margin of similar work does not settle.
func mayHaveLessMargin(t *ledger.Entry) bool {
	return t.Reason.MayWorkLater() || t.Reason == ledger.OutOfTime
}
