package aim

import (
	"slices"

	"driftlock/internal/model/drawn"
)

// This file measures a kind of work with further inputs, because a drawn TTL or allowance changes its margin.

// maxInputSamples is with how many sets of inputs one kind of work is measured, if the test asks for its margin.
const maxInputSamples = 6

// planInputSamples plans a measurement for each kind of work that a calm run reaches with a value that no sample has had.
func (s *Search) planInputSamples(r *Run) {
	isWanted := s.Rules.MinMargin != nil || s.OnlyMargin
	if r.Notes.Inputs == nil || !isWanted || len(s.work.kinds) > MaxPieces || !HasRivals(&r.Scenario) {
		return
	}
	marked := r.marked()
	for _, kind := range s.work.kinds {
		samples := s.work.inputSamples[kind]
		i := slices.IndexFunc(marked, kind.has)
		if i < 0 || len(samples) >= maxInputSamples {
			continue
		}
		known, values := slices.Concat(samples...), r.firstValues(marked[i])
		if !slices.ContainsFunc(values, func(v drawn.Value) bool { return !slices.Contains(known, v) }) {
			continue
		}
		s.work.inputSamples[kind] = append(samples, values)
		sample := workKind{piece: marked[i].piece, stack: marked[i].stack, isSibling: true, sample: len(samples)}
		s.work.roles[sample] = s.work.roles[kind]
		s.noteInputsOf(sample, r, marked[i])
		s.planMargin(sample, anyone, true)
	}
}

// firstValues returns the first value of each label, without its tape. It leaves out those of the worker's rivals, which
// repeat the worker's draws in a measurement.
func (r *Run) firstValues(w marking) (values []drawn.Value) {
	if r.Notes.Inputs == nil {
		return nil
	}
	add := func(label, text string) {
		if label != "" && !slices.ContainsFunc(values, func(v drawn.Value) bool { return v.Label == label }) {
			values = append(values, drawn.Value{Label: label, Text: text})
		}
	}
	others := rivals(&r.Scenario, int(w.Client))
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

// dropRedundantSample takes a further sample out of the ledger unless it has lowered the margin of its work, has
// shown no deadline, or was cut by time. Some inputs make the work too short to be measured, which casts no doubt on the
// others. It reports whether it has dropped the sample.
func (m *measurement) dropRedundantSample() bool {
	if m.piece.sample == 0 {
		return false
	}
	others := Ledger{Entries: m.Where(func(e *Entry) bool { return e.Name == m.piece.name && !m.owns(e) })}
	known := others.Least(Measured)
	matters := func(t *tally) bool {
		switch {
		case t.mayHaveLessMargin():
			return true
		case t.Margin == nil:
			return false
		case known != nil:
			return t.Margin.Rounded() < known.Rounded()
		}
		// The first measurement has another name, or is in another shard.
		return t.State == Measured || t.Margin.Is < 0 || m.Rules.MinMargin != nil && t.Margin.Rounded() < *m.Rules.MinMargin
	}
	if slices.ContainsFunc(m.tallies, matters) {
		return false
	}
	m.Entries = slices.DeleteFunc(m.Entries, m.owns)
	return true
}
