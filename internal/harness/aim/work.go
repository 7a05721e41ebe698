package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/harness/margin"
	"driftlock/internal/harness/target"
	"driftlock/internal/model/drawn"
)

// This file finds the work whose margins are to be measured.

// A workIndex has the pieces that runs have shown.
type workIndex struct {
	seen         map[target.Work]bool
	kinds        []target.WorkKind
	roles        map[target.WorkKind][]role
	sampled      map[target.WorkKind][]clock.Duration // the TTL before each piece of a kind that is measured
	inputSamples map[target.WorkKind][][]drawn.Value  // of each set of inputs with which a kind is measured
	families     map[target.Work]bool
	inside       map[string]bool // the families of the resources that calm runs write in a section
}

// See adds an entry for each new piece of work in a run. So work that only a fault or a random scenario brings to light
// is not left out in silence.
func (s *Search) See(r *target.Run) { s.see(r, false) }

func (s *Search) see(r *target.Run, isCalm bool) {
	if r == nil || !s.measures {
		return
	}
	if s.work.seen == nil {
		s.work = workIndex{seen: map[target.Work]bool{}, families: map[target.Work]bool{}, inside: map[string]bool{}}
		s.work.roles, s.work.sampled = map[target.WorkKind][]role{}, map[target.WorkKind][]clock.Duration{}
		s.work.inputSamples = map[target.WorkKind][][]drawn.Value{}
	}
	for _, w := range r.Marks() {
		if isCalm && w.IsSection && w.Resource != "" {
			s.work.inside[target.Family(w.Resource)] = true
		}
		if s.work.seen[w.Work] || !isCalm && !w.IsSection && s.work.inside[target.Family(w.Name)] { // a fault has made the write late
			continue
		}
		s.work.seen[w.Work] = true
		mayBeDrawn := s.mayHaveDrawnName(r, w)
		isBeyondCap := mayBeDrawn && len(s.work.kinds) > MaxPieces // an entry says so already
		if i := slices.IndexFunc(s.work.kinds, func(k target.WorkKind) bool { return k.Has(w) }); i >= 0 {
			s.planSibling(s.work.kinds[i], r, w)
		} else if !isBeyondCap {
			kind, isNamesake := target.WorkKind{Work: w.Work, Stack: w.Stack}, s.work.families[w.Family()] || mayBeDrawn
			s.work.kinds, s.work.families[w.Family()] = append(s.work.kinds, kind), true
			s.work.sampled[kind] = []clock.Duration{ttlBefore(r, w)}
			s.work.inputSamples[kind] = [][]drawn.Value{firstValues(r, w)}
			s.noteInputsOf(kind, r, w)
			s.planMargin(kind, margin.AnyHolder, isNamesake)
		}
	}
	if isCalm {
		s.noteRoles(r)
		s.planInputSamples(r)
	}
}
