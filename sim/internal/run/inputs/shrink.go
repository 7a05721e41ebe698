package inputs

import (
	"cmp"
	"context"
	"slices"

	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/base/tape"
)

// This file pins the inputs of a run that has ended, and makes them simpler.

// Pinned returns inputs with which the run draws the same whatever its seed. Was are those of its scenario.
func (s *Source) Pinned(was savedinput.Inputs) savedinput.Inputs {
	all := savedinput.Inputs{Seed: was.Seed, Like: was.Like, Pinned: true}
	for _, e := range s.sorted() {
		in := savedinput.Input{On: e.on, Label: e.Label, Text: e.Text, Tape: e.Tape}
		for _, step := range e.steps {
			in.Actions = append(in.Actions, step.Drawn())
		}
		all.Drawn = append(all.Drawn, in)
	}
	return all
}

// sorted returns the entries by their stream. Under go test, the order between streams is left to chance.
func (s *Source) sorted() []*entry {
	return slices.SortedStableFunc(slices.Values(s.entries), func(a, b *entry) int {
		return cmp.Or(cmp.Compare(a.on, b.on), cmp.Compare(a.Label, b.Label))
	})
}

// A Shrinker edits pinned inputs, and keeps each edit with which the run still fails.
type Shrinker struct {
	Context context.Context
	Best    savedinput.Inputs
	Fails   func(savedinput.Inputs) bool
}

func (s *Shrinker) try(edit func(*savedinput.Inputs)) bool {
	if s.Context.Err() != nil {
		return false
	}
	edited := s.Best.Clone()
	edit(&edited)
	fails := s.Fails(edited)
	if fails {
		s.Best = edited
	}
	return fails
}

// Shorten takes out values, actions and waits.
func (s *Shrinker) Shorten() {
	shorten(s, func(all *savedinput.Inputs) *[]savedinput.Input { return &all.Drawn })
	for i := range s.Best.Drawn {
		shorten(s, func(all *savedinput.Inputs) *[]savedinput.Action { return &all.Drawn[i].Actions })
		for n := len(s.Best.Drawn[i].Actions) - 2; n >= 0; n-- { // an action may matter only by the wait before it
			if wait := s.Best.Drawn[i].Actions[n].After; wait > 0 {
				s.try(func(all *savedinput.Inputs) {
					all.Drawn[i].Actions = slices.Delete(all.Drawn[i].Actions, n, n+1)
					all.Drawn[i].Actions[n].After += wait
				})
			}
		}
		for n, a := range s.Best.Drawn[i].Actions {
			if a.After > 0 {
				s.try(func(all *savedinput.Inputs) { all.Drawn[i].Actions[n].After = 0 })
			}
		}
	}
}

// shorten removes ever smaller parts of a list.
func shorten[T any](s *Shrinker, list func(*savedinput.Inputs) *[]T) {
	for size := len(*list(&s.Best)); size > 0; size /= 2 {
		for end := len(*list(&s.Best)); end > 0; end -= size {
			s.try(func(all *savedinput.Inputs) { *list(all) = slices.Delete(*list(all), max(0, end-size), end) })
		}
	}
}

// A slot is the place of a value among pinned inputs.
type slot struct {
	value
	tapeIn func(*savedinput.Inputs) *string
}

func (s *Source) slots() (all []slot) {
	for i, e := range s.sorted() {
		all = append(all, slot{e.value, func(in *savedinput.Inputs) *string { return &in.Drawn[i].Tape }})
		for n, step := range e.steps {
			for a, arg := range step.args {
				all = append(all, slot{*arg, func(in *savedinput.Inputs) *string { return &in.Drawn[i].Actions[n].Args[a].Tape }})
			}
		}
	}
	return slices.DeleteFunc(all, func(at slot) bool { return at.decode == nil })
}

// Simplify shrinks each value. Best must be what the source has pinned. Equal values with one label first shrink together,
// because several actions may have to name the same thing.
func (s *Shrinker) Simplify(of *Source) {
	slots := of.slots()
	equals := map[savedinput.Value][]slot{}
	for _, at := range slots {
		same := savedinput.Value{Label: at.Label, Text: at.Text}
		equals[same] = append(equals[same], at)
	}
	for _, at := range slots {
		same := savedinput.Value{Label: at.Label, Text: at.Text}
		if len(equals[same]) > 1 {
			s.simplify(equals[same]...)
		}
		delete(equals, same)
		s.simplify(at)
	}
}

func (s *Shrinker) simplify(together ...slot) {
	if s.Context.Err() != nil {
		return
	}
	words, _ := tape.Parse(*together[0].tapeIn(&s.Best)) // Tape.String has written it
	together[0].decode.Shrink(s.Context, words, func(simpler tape.Tape) bool {
		return s.try(func(all *savedinput.Inputs) {
			for _, at := range together {
				*at.tapeIn(all) = simpler.String()
			}
		})
	})
}
