package aim

import (
	"cmp"
	"slices"
	"time"

	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/inputs"
)

// This file remembers what the code draws, and which inputs lead to each kind of work. Say that a handler locks only for the
// action "refund", which seed 12 is the first to draw. To measure that lock, the holder and its rival must both refund, so the
// index keeps "seed 12, and all clients draw like c1".

// The key of a call or the name of some work may be drawn, and then there is no end of them. One stack gets so many keys.
// After so many names, a further one without a margin only warns.
const keysPerStack, namesPerStack = 6, 3

// A drawIndex has what the search knows about the code's inputs.
type drawIndex struct {
	agenda *agenda

	// These say what the runs without faults have drawn.
	hasActions bool // sequences of simtest.Repeat
	hasInputs  bool // values of generators
	hasChoices bool // those, or small random numbers that may choose a branch
	hasTokens  bool // any random numbers

	isExploring bool // the run in flight has one of the explorer's seeds

	keys map[target.CallID][]string // that each call has had
	work []workInputs               // for each kind of work, in the order in which runs have shown it
}

// workInputs are inputs with which each client gets to a kind of work.
type workInputs struct {
	inputs savedinput.Inputs
	ttls   []time.Duration // that the run has used

	isFoundByEachShard bool // every shard makes the run that has found these inputs
}

// noteDraws notes what the code has drawn in a run without faults.
func (x *drawIndex) noteDraws(r *outcome.Outcome) {
	bound := r.Notes.FewestChoices
	actions, _ := r.Notes.Inputs.Actions()
	x.hasActions = x.hasActions || len(actions) > 0
	x.hasInputs = x.hasInputs || r.Notes.Inputs != nil
	x.hasChoices = x.hasChoices || x.hasInputs || 0 < bound && bound <= inputs.MostChoices
	x.hasTokens = x.hasTokens || bound > 0
}

// withKnownKey returns the ID of a call without its key, if that may be drawn and its stack has had enough others.
func (x *drawIndex) withKnownKey(r *outcome.Outcome, id target.CallID) target.CallID {
	if r.Notes.Inputs == nil && !x.isExploring {
		return id
	}
	anyKey := id
	anyKey.Key = "*"
	switch known := x.keys[anyKey]; {
	case slices.Contains(known, id.Key):
	case len(known) >= keysPerStack:
		return anyKey
	default:
		x.keys[anyKey] = append(known, id.Key)
	}
	return id
}

// inputsThatReach returns inputs with which each client gets to some work, because those of another seed may lead to none.
func (x *drawIndex) inputsThatReach(r *outcome.Outcome, w target.Mark) savedinput.Inputs {
	if r.Notes.Inputs == nil && !x.isExploring {
		return savedinput.Inputs{}
	}
	in := r.Scenario.Inputs
	in.Seed = cmp.Or(in.Seed, r.Scenario.Seed)
	if worker := r.Scenario.Clients[w.Client]; in.Like == "" && !worker.Host {
		in.Like = worker.Name
	}
	return in
}

// noteInputs remembers the inputs with which a run has reached a new kind of work.
func (x *drawIndex) noteInputs(r *outcome.Outcome, in savedinput.Inputs) {
	if r.Notes.Inputs != nil || x.isExploring {
		x.work = append(x.work, workInputs{in, slices.Clone(r.Verdict.TTLs), x.agenda.dealer.isDealing})
	}
}
