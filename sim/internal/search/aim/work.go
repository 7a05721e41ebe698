package aim

import (
	"slices"

	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
)

// This file finds the work whose margins are to be measured. Work is what the code marks, with p.Critical or by a write to a
// resource. If a run shows the sections "job-7" and "job-8" from one line, and "export" from another, that is two pieces of work.
// "job-8" is a variant of the first, because its name is of the same pattern: it differs only by a number.

// A workIndex has the work that runs have shown.
type workIndex struct {
	scope   *scope
	agenda  *agenda
	draws   *drawIndex
	margins *marginPlanner
	peers   *peerPlanner

	seen   map[target.Work]bool
	pieces map[uint64]*piece // by the call stack that marks each; 0: the run has not noted its lines
	firsts []*workVariant    // of all pieces: the variants with the first name of a pattern
	inside map[string]bool   // the name patterns of the resources that fault-free runs write in a section
}

func newWorkIndex(scope *scope, agenda *agenda, draws *drawIndex, margins *marginPlanner, peers *peerPlanner) *workIndex {
	return &workIndex{
		scope: scope, agenda: agenda, draws: draws, margins: margins, peers: peers,
		seen: map[target.Work]bool{}, pieces: map[uint64]*piece{}, inside: map[string]bool{},
	}
}

// see adds the new work of a run. IsFaultFree says that the run has no faults.
func (wi *workIndex) see(r *outcome.Outcome, isFaultFree bool) {
	if r == nil || !wi.scope.settings.IsService {
		return
	}
	if isFaultFree {
		wi.peers.planPeerLeases(r)
		wi.peers.planSplits(r)
	}
	for _, w := range r.Marks() {
		if isFaultFree && w.IsSection && w.Resource != "" {
			wi.inside[target.NamePattern(w.Resource)] = true
		}
		isLateWrite := func() bool { return !isFaultFree && !w.IsSection && wi.inside[target.NamePattern(w.Name)] } // by a fault
		if wi.seen[w.Work] || isLateWrite() || w.IsSection && wi.peers.promised[target.NamePattern(w.Name)] {
			continue
		}
		wi.seen[w.Work] = true
		if i := slices.IndexFunc(wi.firsts, func(v *workVariant) bool { return v.Has(w) }); i >= 0 {
			wi.seeSimilarName(wi.firsts[i], r, w)
		} else {
			wi.seeNewName(r, w)
		}
	}
	if isFaultFree {
		wi.seeRoles(r)
		wi.seeInputs(r)
	}
}

// firstOf returns the first variant of a name pattern, or nil.
func (wi *workIndex) firstOf(pattern string) *workVariant {
	i := slices.IndexFunc(wi.firsts, func(v *workVariant) bool { return target.NamePattern(v.Name) == pattern })
	if i < 0 {
		return nil
	}
	return wi.firsts[i]
}

// firstValues returns the first value of each label, without its tape. It leaves out those of the worker's rivals, which
// repeat the worker's draws in a measurement.
func firstValues(r *outcome.Outcome, w target.Mark) (values []savedinput.Value) {
	if r.Notes.Inputs == nil {
		return nil
	}
	add := func(label, text string) {
		if label != "" && !slices.ContainsFunc(values, func(v savedinput.Value) bool { return v.Label == label }) {
			values = append(values, savedinput.Value{Label: label, Text: text})
		}
	}
	others := target.Rivals(&r.Scenario, int(w.Client))
	for _, in := range r.Notes.Inputs.Pinned(r.Scenario.Inputs).Drawn {
		if slices.ContainsFunc(others, func(i int) bool { return r.Scenario.Clients[i].Name == in.On }) {
			continue
		}
		add(in.Label, in.Text)
		for _, action := range in.Actions {
			for _, arg := range action.Args {
				add(arg.Label, arg.Text)
			}
		}
	}
	return values
}
