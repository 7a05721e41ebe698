package race

import (
	"cmp"
	"maps"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/invariants/staleness"
	"driftlock/sim/internal/run/notes"
)

// This file ends a script with a look at what the race has left.

// auditors is how many processes take part. Each has a state of its own, and each costs a round of all actions.
const auditors = 3

// audit lets each process do each action, twice with a TTL in between. An action may destroy the evidence, as a new login does.
// So the readers take turns to come first, and in half of the audits the first one is repeated before any other runs.
func (s *Scripter) audit(sp *script, turn int) {
	cast, names := s.auditCast(sp), s.auditOrder(turn)
	round := func(names ...string) {
		for _, name := range names {
			for _, by := range cast {
				if slices.Contains(by.names, name) {
					s.addAction(sp, by, name)
				}
			}
		}
	}
	if s.staleFor > 0 && s.below(4) > 0 { // an earlier read may be stale, and an earlier write would repair the cache
		s.awaitExpiry(sp)
		round(names...)
		return
	}
	if s.below(2) == 0 {
		round(names...)
		s.awaitExpiry(sp)
		round(names...)
		return
	}
	round(names[0])
	s.awaitExpiry(sp)
	round(names[0], names[0])
	round(names[1:]...)
	round(names[0])
}

// awaitExpiry waits until what was set just now has expired, and the model allows no stale value any more.
func (s *Scripter) awaitExpiry(sp *script) {
	const longOneIn, longTTLs = 16, 7 // data may expire that should not
	sp.outlast()
	if s.below(longOneIn) == 0 {
		sp.now += longTTLs * sp.ttl
	}
	const costlyOneIn = 8 // a service that polls makes a long wait slow
	if s.staleFor > 0 && (s.staleFor <= clock.Duration(notes.LongestLease) || s.below(costlyOneIn) == 0) {
		sp.now += s.staleFor*9/8 + 4*staleness.Grace
	}
}

// auditCast returns a step of each process that takes part, beginning with the affected process or its rival.
func (s *Scripter) auditCast(sp *script) []*step {
	first, cast := sp.steps[[]int{sp.own, sp.rival}[s.below(2)]].process, slices.Clone(sp.cast)
	i := slices.IndexFunc(cast, func(other *step) bool { return other.process == first })
	cast[0], cast[i] = cast[i], cast[0]
	return cast[:min(len(cast), auditors)]
}

// auditOrder returns the names of all actions in a random order that favours the readers.
func (s *Scripter) auditOrder(turn int) []string {
	const readersFavour, otherFirstOneIn = 6, 8
	names, ranks := slices.Sorted(maps.Keys(s.code.samples)), map[string]int{}
	readers := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !s.code.readers[name] })
	for _, name := range names {
		ranks[name] = s.below(1000)
		if s.code.readers[name] {
			ranks[name] /= readersFavour
		}
	}
	if len(readers) > 0 && s.below(otherFirstOneIn) > 0 {
		ranks[readers[turn%len(readers)]] = -1
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(ranks[a], ranks[b]) })
	return names
}

// addAction adds an action whose arguments are those of the affected step or of its rival, as far as it can draw them.
func (s *Scripter) addAction(sp *script, by *step, name string) {
	samples := s.code.samples[name]
	sample := samples[s.below(len(samples))]
	used := slices.Concat(sp.steps[sp.own].Args, sp.steps[sp.rival].Args)
	if s.below(4) == 0 {
		slices.Reverse(used)
	}
	a := savedinput.Action{Name: name, Args: slices.Clone(sample.Args)}
	for i, arg := range a.Args {
		a.Args[i] = reused(arg, used, samples)
	}
	sp.add(by, a, max(4*gap, sample.lasted))
}

// reused returns a value for an argument that equals one of those that were used, or else the argument as it is. A value is a
// tape for the action's own generator, so it is always one that could have been drawn.
func reused(arg savedinput.Value, used []savedinput.Value, samples []*step) savedinput.Value {
	if i := slices.IndexFunc(used, func(v savedinput.Value) bool { return v.Label == arg.Label }); i >= 0 {
		return cmp.Or(drawnAs(arg.Label, used[i].Text, samples), used[i])
	}
	for _, v := range used {
		if same := drawnAs(arg.Label, v.Text, samples); same != (savedinput.Value{}) {
			return same
		}
	}
	return arg
}

// drawnAs returns an argument with a label that some sample has drawn with that text, or the zero Value.
func drawnAs(label, text string, samples []*step) savedinput.Value {
	for _, sample := range samples {
		if i := slices.IndexFunc(sample.Args, func(v savedinput.Value) bool { return v.Label == label && v.Text == text }); i >= 0 {
			return sample.Args[i]
		}
	}
	return savedinput.Value{}
}
