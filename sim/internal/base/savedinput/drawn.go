// Package savedinput has the inputs of a run as a scenario stores them. Package inputs draws them.
package savedinput

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"driftlock/clock"
	"driftlock/sim/internal/base/tape"
)

// Inputs decide what simtest.Input, SharedInput and Repeat return in a run. They are never changed in place, so scenarios
// may share them.
type Inputs struct {
	Seed uint64 `json:"seed,omitzero"` // takes the place of the scenario's for inputs; 0: it does not
	Like string `json:"like,omitzero"` // the client whose draws all clients repeat, so that they are rivals

	// Steps is the mean length of a sequence, as for rapid's flag -rapid.steps. With 0, a sequence has up to 16 actions, or 64
	// if one dominates.
	Steps int `json:"steps,omitzero"`

	// With Pinned, the nth draw of a process with a label gets the nth such entry of Drawn, or else the simplest value.
	Pinned bool    `json:"pinned,omitzero"`
	Drawn  []Input `json:"drawn,omitempty"`
}

// MaxSteps bounds Inputs.Steps.
const MaxSteps = 1_000_000

// An Input is a value, or a sequence of actions.
type Input struct {
	On      string   `json:"on,omitzero"`    // the process; "": the whole run
	Label   string   `json:"label,omitzero"` // "" for a sequence
	Text    string   `json:"value,omitzero"`
	Tape    string   `json:"tape,omitzero"`
	Actions []Action `json:"actions,omitempty"`
}

// A Value is what a generator has made.
type Value struct {
	Label string `json:"label"`
	Text  string `json:"value"`         // for people, and to notice that the generator has changed
	Tape  string `json:"tape,omitzero"` // see package tape
}

// An Action is a step of a sequence.
type Action struct {
	Name  string         `json:"name"`
	After clock.Duration `json:"after,omitzero"` // the wait before it
	Args  []Value        `json:"args,omitempty"` // that it has drawn

	// At is a true time before which the action does not begin. Only a search sets it, and a run turns it into a longer After.
	At clock.Duration `json:"-"`
}

// IsSequence reports whether the input is of simtest.Repeat.
func (in *Input) IsSequence() bool { return in.Label == "" }

// Clone returns a copy that may be changed.
func (all Inputs) Clone() Inputs {
	all.Drawn = slices.Clone(all.Drawn)
	for i := range all.Drawn {
		actions := slices.Clone(all.Drawn[i].Actions)
		for n := range actions {
			actions[n].Args = slices.Clone(actions[n].Args)
		}
		all.Drawn[i].Actions = actions
	}
	return all
}

// Check returns the first damage of inputs from a file, with its field.
func (all *Inputs) Check() error {
	if len(all.Drawn) > 0 && !all.Pinned {
		return errors.New(`inputs.drawn: needs "pinned": true`)
	}
	if all.Steps < 0 || all.Steps > MaxSteps {
		return fmt.Errorf("inputs.steps: must be from 0 to %d", MaxSteps)
	}
	for i, in := range all.Drawn {
		if err := in.check(); err != nil {
			return fmt.Errorf("inputs.drawn[%d].%w", i, err)
		}
	}
	return nil
}

func (in *Input) check() error {
	switch isValue := in.Label+in.Text+in.Tape != ""; {
	case isValue && len(in.Actions) > 0:
		return errors.New("actions: an input has either actions or a label with its value")
	case isValue:
		return Value{in.Label, in.Text, in.Tape}.check()
	case in.On == "":
		return errors.New("on: missing: actions need their process")
	}
	for n, a := range in.Actions {
		if a.Name == "" || a.After < 0 {
			return fmt.Errorf("actions[%d]: needs a name, and a wait of 0 or more", n)
		}
		for i, arg := range a.Args {
			if err := arg.check(); err != nil {
				return fmt.Errorf("actions[%d].args[%d].%w", n, i, err)
			}
		}
	}
	return nil
}

func (v Value) check() error {
	if v.Label == "" {
		return errors.New("label: missing")
	}
	if err := tape.Check(v.Tape); err != nil {
		return fmt.Errorf("tape: %w", err)
	}
	return nil
}

// String returns an action as a call, such as "after 1s pay(order = 2)".
func (a Action) String() string {
	var args []string
	for _, arg := range a.Args {
		args = append(args, arg.Label+" = "+arg.Text)
	}
	call := a.Name + "(" + strings.Join(args, ", ") + ")"
	if a.After > 0 {
		return fmt.Sprintf("after %v %s", a.After, call)
	}
	return call
}

// opening is String for the action that follows the verb of a sentence: "pay(order = 2) after 1s".
func (a Action) opening() string {
	wait := a.After
	if wait <= 0 {
		return a.String()
	}
	a.After = 0
	return fmt.Sprintf("%v after %v", a, wait)
}

// Lines returns a sentence for each process and label.
func (all *Inputs) Lines() (lines []string) {
	var heads []string
	parts := map[string][]string{}
	for _, in := range all.Drawn {
		head, texts := cmp.Or(in.On, "the run")+" drew "+in.Label+" = ", []string{in.Text}
		if in.IsSequence() {
			head, texts = in.On+" did ", nil
		}
		for _, a := range in.Actions {
			texts = append(texts, a.String())
		}
		if len(in.Actions) > 0 && parts[head] == nil {
			texts[0] = in.Actions[0].opening()
		}
		if len(texts) > 0 && parts[head] == nil {
			heads = append(heads, head)
		}
		parts[head] = append(parts[head], texts...)
	}
	for _, head := range heads {
		lines = append(lines, head+strings.Join(folded(parts[head]), ", "))
	}
	return lines
}

// folded writes equal neighbours once, with their count, and leaves out the end of a long list.
func folded(texts []string) (short []string) {
	const most = 60
	for len(texts) > 0 && len(short) < most {
		times := 1
		for times < len(texts) && texts[times] == texts[0] {
			times++
		}
		if times > 2 {
			short = append(short, fmt.Sprintf("%s (%d times)", texts[0], times))
		} else {
			short = append(short, texts[:times]...)
		}
		texts = texts[times:]
	}
	if len(texts) > 0 {
		short = append(short, fmt.Sprintf("and %d more", len(texts)))
	}
	return short
}

// WithoutTexts returns a copy that has only the tapes of its values.
func (all Inputs) WithoutTexts() Inputs {
	all = all.Clone()
	for i := range all.Drawn {
		all.Drawn[i].Text = ""
		for _, a := range all.Drawn[i].Actions {
			for n := range a.Args {
				a.Args[n].Text = ""
			}
		}
	}
	return all
}

// Source is the Source of the scenarios of simtest.Scenarios.
const Source = "simtest.Scenarios"

// Replaced begins the About of a scenario that rapid has drawn during the rerun of a file. The name of the file follows. Rapid's
// log then has that one line in place of a scenario that does not run.
const Replaced = "not shown, because simtest.Run runs "
