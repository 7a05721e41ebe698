package inputs

import (
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/callsite"
	"driftlock/internal/model/drawn"
	"driftlock/sim/draw"
)

// This file draws sequences of actions. A bug may need one action many times, or a state that another action keeps
// undoing, and an even mix of all rarely gets there. So each run has a mix of its own, which all its processes share.

// A mix says how the sequences of a run are drawn.
type mix struct {
	choices []string // each action, as often as it should be chosen
	longest int64
	pace    clock.Duration // the waits are up to three times that
}

// paces let actions race, follow each other closely, or leave time for timers and TTLs.
var paces = []time.Duration{0, 0, 10 * time.Millisecond, time.Second, time.Second, 10 * time.Second}

// mixOf draws that of the run: all actions in a quarter of the runs, and otherwise about half of them. In another quarter,
// one of those is chosen three times as often as the others together.
func (s *Source) mixOf(names []string) mix {
	below := func(label string, n int) int64 { return draw.Below(s.key("mix", label, 0), int64(n)) }
	const all, repeats = 0, 1
	form, favourite := below("form", 4), names[below("favourite", len(names))]
	m := mix{longest: 16, pace: clock.Duration(paces[below("pace", len(paces))])}
	for _, name := range names {
		if form == all || name == favourite || below("has "+name, 2) == 1 {
			m.choices = append(m.choices, name)
		}
	}
	if form == repeats {
		m.choices = append(m.choices, slices.Repeat([]string{favourite}, 3*len(m.choices))...)
		m.longest = 64
	}
	return m
}

func (m mix) sequence(key uint64) (actions []drawn.Action) {
	random := draw.NewStream(key)
	for range 1 + draw.Below(random.Next(), m.longest) {
		name := m.choices[draw.Below(random.Next(), int64(len(m.choices)))]
		actions = append(actions, drawn.Action{Name: name, After: m.pace * clock.Duration(draw.Below(random.Next(), 4))})
	}
	return actions
}

// A Step is one action of a sequence.
type Step struct {
	drawn.Action // with the arguments that the scenario has pinned

	source   *Source
	sequence *entry
	key      uint64
	args     []*value // that it has drawn so far
}

// Sequence returns the next one of a process. Names must be sorted.
func (s *Source) Sequence(on string, names []string) (steps []*Step) {
	s.mu.Lock()
	defer s.mu.Unlock()
	from, _ := s.next(stream{on: on})
	actions := from.saved.Actions
	if !from.isPinned {
		actions = s.mixOf(names).sequence(from.key)
	}
	sequence := &entry{on: on}
	s.entries = append(s.entries, sequence)
	for n, a := range actions {
		if slices.Contains(names, a.Name) {
			steps = append(steps, &Step{Action: a, source: s, sequence: sequence, key: keyOf(from.key, "", "", n)})
		} else {
			s.changes = append(s.changes, fmt.Sprintf("the action %q is gone", a.Name))
		}
	}
	for _, name := range names {
		s.actions[name] += 0 // a pass also counts those that never ran
	}
	return steps
}

// Schedule adds the step to the inputs of the run. Its wait has an effect, even if the run ends before the action begins.
func (step *Step) Schedule() {
	step.source.mu.Lock()
	defer step.source.mu.Unlock()
	step.sequence.steps = append(step.sequence.steps, step)
}

// Begin makes what the calling goroutine draws the arguments of the step, until the result is called.
func (step *Step) Begin() (end func()) {
	s, id := step.source, callsite.Goroutine()
	s.mu.Lock()
	defer s.mu.Unlock()
	outer := s.steps[id]
	s.steps[id] = step
	s.actions[step.Name]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.steps[id] = outer
		for _, saved := range step.Args {
			if step.count(saved.Label) == 0 {
				s.undrawn = append(s.undrawn, fmt.Sprintf("the action %q no longer draws %q", step.Name, saved.Label))
			}
		}
	}
}

// count returns how many arguments with a label the step has drawn.
func (step *Step) count(label string) (n int) {
	for _, arg := range step.args {
		if arg.Label == label {
			n++
		}
	}
	return n
}

// reserve is Source.reserve for an argument.
func (step *Step) reserve(label string) (origin, *value) {
	nth := step.count(label)
	saved := slices.DeleteFunc(slices.Clone(step.Args), func(v drawn.Value) bool { return v.Label != label })
	from := origin{key: keyOf(step.key, "", label, nth), isPinned: step.source.sc.Inputs.Pinned && nth < len(saved)+mostSimplest}
	if nth < len(saved) {
		from.saved = drawn.Input{Label: label, Text: saved[nth].Text, Tape: saved[nth].Tape}
	}
	arg := &value{Value: drawn.Value{Label: label}}
	step.args = append(step.args, arg)
	return from, arg
}

// Actions returns how often each action has run. The source may be nil.
func (s *Source) Actions() map[string]int {
	if s == nil {
		return nil
	}
	return s.actions
}
