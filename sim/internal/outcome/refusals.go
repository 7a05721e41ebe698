package outcome

import "strings"

// This file tells from the probes of a run whether an action is only refused. A refusal fails nothing, because a
// business may refuse rightly, as when the stock is gone. But it does not show that the action works.

// Refusals say how the probes of one action were refused.
type Refusals struct {
	Some bool // at least one probe was refused
	Only bool // and none has worked

	// Inputs are arguments with which several probes were refused and none has worked, as in "order = 1", or "".
	Inputs string
}

// Refusals returns the refusals of the probes by the name of their action.
func (o *Outcome) Refusals() map[string]Refusals {
	if o.Scenario.Service.Probes == 0 {
		return nil
	}
	type call struct{ name, inputs string }
	refused, worked, hasWorked := map[call]int{}, map[call]bool{}, map[string]bool{}
	for _, a := range o.Answers() {
		if a.Round == 0 || !a.IsGood {
			continue
		}
		if c := (call{a.Name, a.inputs()}); a.IsRefusal {
			refused[c]++
		} else {
			worked[c], hasWorked[a.Name] = true, true
		}
	}
	all := map[string]Refusals{}
	for c, times := range refused {
		r := all[c.name]
		r.Some, r.Only = true, !hasWorked[c.name]
		if times > 1 && !worked[c] {
			r.Inputs = max(r.Inputs, c.inputs)
		}
		all[c.name] = r
	}
	return all
}

// inputs returns the arguments that the action has drawn, as a text.
func (a Answer) inputs() string {
	var args []string
	for _, arg := range a.Drawn().Args {
		args = append(args, arg.Label+" = "+arg.Text)
	}
	return strings.Join(args, ", ")
}
