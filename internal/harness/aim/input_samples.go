package aim

import (
	"slices"

	"driftlock/internal/harness/ledger"
	"driftlock/internal/harness/margin"
	"driftlock/internal/harness/target"
	"driftlock/internal/model/drawn"
)

// This file measures a kind of work with further inputs, because a drawn TTL or allowance changes its margin.

// maxInputSamples is with how many sets of inputs one kind of work is measured, if the test asks for its margin.
const maxInputSamples = 6

// planInputSamples plans a measurement for each kind of work that a calm run reaches with a value that no sample has had.
func (s *Search) planInputSamples(r *target.Run) {
	isWanted := s.Rules.MinMargin != nil || s.OnlyMargin
	if r.Notes.Inputs == nil || !isWanted || len(s.work.kinds) > MaxPieces || !target.HasRivals(&r.Scenario) {
		return
	}
	marked := r.Marks()
	for _, kind := range s.work.kinds {
		samples := s.work.inputSamples[kind]
		i := slices.IndexFunc(marked, kind.Has)
		if i < 0 || len(samples) >= maxInputSamples {
			continue
		}
		known, values := slices.Concat(samples...), firstValues(r, marked[i])
		if !slices.ContainsFunc(values, func(v drawn.Value) bool { return !slices.Contains(known, v) }) {
			continue
		}
		s.work.inputSamples[kind] = append(samples, values)
		sample := target.WorkKind{Work: marked[i].Work, Stack: marked[i].Stack, IsSibling: true, Sample: len(samples)}
		s.work.roles[sample] = s.work.roles[kind]
		s.noteInputsOf(sample, r, marked[i])
		s.planMargin(sample, margin.AnyHolder, true)
	}
}

// firstValues returns the first value of each label, without its tape. It leaves out those of the worker's rivals, which
// repeat the worker's draws in a measurement.
func firstValues(r *target.Run, w target.Mark) (values []drawn.Value) {
	if r.Notes.Inputs == nil {
		return nil
	}
	add := func(label, text string) {
		if label != "" && !slices.ContainsFunc(values, func(v drawn.Value) bool { return v.Label == label }) {
			values = append(values, drawn.Value{Label: label, Text: text})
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

// dropRedundantSample takes a further sample out of the ledger unless it has lowered the margin of its work, has
// shown no deadline, or was cut by time. Some inputs make the work too short to be measured, which casts no doubt on the
// others. It reports whether it has dropped the sample.
func (s *Search) dropRedundantSample(kind target.WorkKind, own []*ledger.Entry) bool {
	if kind.Sample == 0 {
		return false
	}
	others := ledger.Ledger{Entries: s.Where(func(e *ledger.Entry) bool { return e.Name == kind.Name && !slices.Contains(own, e) })}
	known := others.Least(ledger.Measured)
	matters := func(t *ledger.Entry) bool {
		switch {
		case mayHaveLessMargin(t):
			return true
		case t.Margin == nil:
			return false
		case known != nil:
			return t.Margin.Rounded() < known.Rounded()
		}
		// The first measurement has another name, or is in another shard.
		return t.State == ledger.Measured || t.Margin.Is < 0 || s.Rules.MinMargin != nil && t.Margin.Rounded() < *s.Rules.MinMargin
	}
	if slices.ContainsFunc(own, matters) {
		return false
	}
	s.Entries = slices.DeleteFunc(s.Entries, func(e *ledger.Entry) bool { return slices.Contains(own, e) })
	return true
}
