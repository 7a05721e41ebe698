package inputs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"driftlock/clock"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/goruntime/callsite"
)

// This file runs the steps of a sequence, and notes what became of each.

// A Step is one action of a sequence. One without a name is the check of the invariant.
type Step struct {
	savedinput.Action // with the arguments that the scenario has pinned

	Process      Process
	Goroutine    string         // the ID of that which runs it
	Began, Ended clock.Duration // true time
	IsSkipped    bool           // the action has said that it does not apply
	Round        int            // of a probe, from 1; 0: the step is no probe
	Result       Result

	source   *Source
	sequence *entry
	key      uint64
	args     []*value // that it has drawn so far
	check    *Step    // that has followed it
	phase    atomic.Int32
}

// These are the phases of a step.
const (
	waiting = iota
	running
	ended
)

// IsRunning reports whether the step has begun and not ended. It may be nil.
func (step *Step) IsRunning() bool { return step != nil && step.phase.Load() == running }

// Sequence returns the next one of a process. Names must be sorted.
func (s *Source) Sequence(p Process, names []string) (steps []*Step) {
	s.mu.Lock()
	defer s.mu.Unlock()
	from, _ := s.next(stream{on: p.Name()})
	actions := from.saved.Actions
	if !from.isPinned {
		actions = s.mixOf(names).sequence(from.key)
	}
	sequence := &entry{on: p.Name(), names: names}
	s.entries = append(s.entries, sequence)
	for n, a := range actions {
		if slices.Contains(names, a.Name) {
			steps = append(steps, &Step{Action: a, Process: p, source: s, sequence: sequence, key: keyOf(from.key, "", "", n)})
		} else {
			s.changes = append(s.changes, fmt.Sprintf("the action %q is gone", a.Name))
		}
	}
	for _, name := range names {
		s.actions[name] += 0 // a pass also counts those that never ran
	}
	return steps
}

// Check returns the step in which a process checks its invariant, after another step or, if that is nil, before all.
func (s *Source) Check(p Process, after *Step) *Step {
	s.mu.Lock()
	defer s.mu.Unlock()
	check := &Step{Process: p, source: s}
	if after != nil {
		after.check = check
	}
	return check
}

// Schedule adds the step to the inputs of the run. Its wait has an effect, even if the run ends before the action begins.
func (step *Step) Schedule(now clock.Duration) {
	step.source.mu.Lock()
	defer step.source.mu.Unlock()
	step.After = max(step.After, step.At-now)
	step.sequence.steps = append(step.sequence.steps, step)
}

// Begin makes what the calling goroutine draws the arguments of the step, until the result is called.
func (step *Step) Begin(now clock.Duration) (end func(now clock.Duration)) {
	s, id := step.source, callsite.Goroutine()
	s.mu.Lock()
	defer s.mu.Unlock()
	outer := s.steps[id]
	s.steps[id], s.begun = step, append(s.begun, step)
	step.Goroutine, step.Began = id, now
	step.phase.Store(running)
	return func(now clock.Duration) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.steps[id], step.Ended = outer, now
		step.phase.Store(ended)
		for _, saved := range step.Args {
			if step.count(saved.Label) == 0 {
				s.undrawn = append(s.undrawn, fmt.Sprintf("the action %q no longer generates %q", step.Name, saved.Label))
			}
		}
	}
}

// StepOfCaller returns the step that the calling goroutine runs, or nil. The source may be nil.
func (s *Source) StepOfCaller() *Step {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.steps[callsite.Goroutine()]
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
	saved := slices.DeleteFunc(slices.Clone(step.Args), func(v savedinput.Value) bool { return v.Label != label })
	isPinned := step.source.sc.Inputs.Pinned && step.Round == 0
	from := origin{key: keyOf(step.key, "", label, nth), isPinned: isPinned && nth < len(saved)+mostSimplest}
	if nth < len(saved) {
		from.saved = savedinput.Input{Label: label, Text: saved[nth].Text, Tape: saved[nth].Tape}
	}
	arg := &value{Value: savedinput.Value{Label: label}}
	step.args = append(step.args, arg)
	return from, arg
}

// Drawn returns the action with the arguments that it has drawn in this run.
func (step *Step) Drawn() savedinput.Action {
	a := savedinput.Action{Name: step.Name, After: step.After}
	for _, arg := range step.args {
		a.Args = append(a.Args, arg.Value)
	}
	return a
}

// Actions returns how often each action has run, and how often it has said that it does not apply. The source may be nil.
func (s *Source) Actions() (ran, skipped map[string]int) {
	if s == nil {
		return nil, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	ran, skipped = maps.Clone(s.actions), map[string]int{}
	for _, step := range s.begun {
		switch {
		case step.IsSkipped:
			skipped[step.Name]++
		case step.Name != "":
			ran[step.Name]++
		}
	}
	return ran, skipped
}

// Running returns the steps that have begun and not ended. The source may be nil.
func (s *Source) Running() []*Step {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.begun), func(step *Step) bool { return !step.IsRunning() })
}

// A Played step is an action that a run has begun.
type Played struct {
	*Step
	Sequence int            // its number among the Drawn of Source.Pinned
	Names    []string       // of all actions of that sequence
	Lasted   clock.Duration // with the check that has followed it
}

// Played returns the actions of a run that has ended, in the order in which they began.
func (s *Source) Played() (all []Played) {
	for i, e := range s.sorted() {
		for _, step := range e.steps {
			if step.phase.Load() == waiting {
				continue
			}
			end := cmp.Or(step.check, step).Ended
			all = append(all, Played{step, i, e.names, max(0, end-step.Began)})
		}
	}
	slices.SortStableFunc(all, func(a, b Played) int { return cmp.Compare(a.Began, b.Began) })
	return all
}

// ArgumentsAt returns the texts of the arguments of the last action that a client has begun by a true time. If the client has
// begun none, as a host does, the last action of any client counts. The source may be nil.
func (s *Source) ArgumentsAt(client string, at clock.Duration) (texts []string) {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var own, others *Step
	for _, step := range s.begun {
		switch {
		case step.Name == "" || step.Began > at:
		case step.Process.Client() == client:
			own = step
		default:
			others = step
		}
	}
	if step := cmp.Or(own, others); step != nil {
		for _, arg := range step.args {
			texts = append(texts, arg.Text)
		}
	}
	return texts
}
