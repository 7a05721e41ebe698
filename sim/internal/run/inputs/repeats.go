package inputs

import (
	"slices"

	"driftlock/sim/internal/base/drawn"
	"driftlock/sim/internal/base/tape"
)

// A Repeat is a value that a run has drawn several times, from a generator with so many values that its user may take each for
// unique.
type Repeat struct {
	Label  string
	Times  int      // how often it was drawn
	Others []string // the tapes of many different values of that generator

	source *Source
	was    drawn.Inputs
	slots  []slot // that have drawn the value
}

// With returns the pinned inputs of the run, but with other values in place of the repeated one: a tape for each of its draws.
func (r Repeat) With(tapes []string) drawn.Inputs {
	changed := r.source.Pinned(r.was)
	for n, at := range r.slots {
		*at.tapeIn(&changed) = tapes[n]
	}
	return changed
}

// Repeats returns the repeated values of a run that has ended. Was are the inputs of its scenario. The source may be nil.
func (s *Source) Repeats(was drawn.Inputs) (all []Repeat) {
	if s == nil {
		return nil
	}
	slots := s.slots()
	for i, at := range slots {
		isSame := func(other slot) bool { return other.Label == at.Label && other.Text == at.Text }
		same := slices.DeleteFunc(slices.Clone(slots), func(other slot) bool { return !isSame(other) })
		if len(same) < 2 || slices.ContainsFunc(slots[:i], isSame) {
			continue
		}
		if tapes := distinctTapes(at.decode, max(len(same), fewestUnique)); tapes != nil {
			all = append(all, Repeat{Label: at.Label, Times: len(same), Others: tapes, source: s, was: was, slots: same})
		}
	}
	return all
}

// fewestUnique is how many different values a generator must give so that it looks like a source of IDs.
const fewestUnique = 200

// distinctTapes returns the tapes of n different values, or nil if the generator repeats itself in most of its draws.
func distinctTapes(generator tape.Decoder, n int) (tapes []string) {
	seen := map[string]bool{}
	for try := 0; try < 2*n && len(tapes) < n; try++ {
		made, words, err := origin{key: keyOf(1, "", "distinct", try)}.decode(generator)
		if err != nil {
			return nil
		}
		if text := generator.Text(made, words).String(); !seen[text] {
			seen[text] = true
			tapes = append(tapes, words.String())
		}
	}
	if len(tapes) < n {
		return nil
	}
	return tapes
}
