package simtest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"driftlock/internal/model/inputs"
	"driftlock/sim"
	"driftlock/sim/bubble"
	"driftlock/sim/internal/scheduler"

	"pgregory.net/rapid"
)

// Input returns a value for a client, a host or a user, from any generator of rapid:
//
//	amount := simtest.Input(p, rapid.IntRange(1, 500), "amount")
//
// [Check] explores inputs, and aims faults at the calls that they lead to. After a failure it shrinks them with the faults,
// prints them, and saves them in the scenario. Each call gives a new value, also after a restart. Two calls often give the
// same, so use p.Rand for a token. Goroutines of one process that draw side by side need a label each.
//
// The generator must only compute a value. It runs many times, also after the run.
func Input[V any](p *sim.Process, g *rapid.Generator[V], label string) V {
	return drawInput(p, p.Name(), g, label)
}

// SharedInput is [Input] for the run as a whole, such as a setting that all machines share. Each call with the label gets its
// own copy of the same value, and must pass the same generator.
func SharedInput[V any](p *sim.Process, g *rapid.Generator[V], label string) V {
	return drawInput(p, "", g, label)
}

func drawInput[V any](p *sim.Process, on string, g *rapid.Generator[V], label string) (value V) {
	if label == "" || g == nil {
		misuse(p, "simtest.Input needs a generator and a label")
	}
	var err error
	scheduler.Aside(func() {
		source := inputs.Of(p)
		t, isInBubble := source.Test.(*testing.T)
		if !isInBubble {
			err = errors.New("it needs simtest.Check, or the option simtest.InBubble(t)")
			return
		}
		made, text, failure := source.Draw(on, label, decoderOf(t, g))
		value, _ = made.(V) // V may be an interface, and nil
		err = failure
		bubble.Log(p, fmt.Sprintf("input %s = %s", label, text))
	})
	if err != nil {
		misuse(p, fmt.Sprintf("simtest.Input of %q: %v", label, err))
	}
	return value
}

// misuse ends a run in which the test has asked for something impossible.
func misuse(p *sim.Process, message string) {
	if tell := inputs.Of(p).Misused; tell != nil {
		tell(message)
	}
	panic(message)
}

// Repeat runs a drawn sequence of named actions, as rapid's Repeat does. An action draws its arguments with [Input]:
//
//	simtest.Repeat(p, map[string]func(){
//		"deposit": func() { bank.Deposit(simtest.Input(p, amounts, "amount")) },
//		"close":   func() { bank.Close() },
//	})
//
// Some runs leave out some actions, and some repeat one many times. Before each action comes a drawn wait of up to 30 s. The
// action with the name "" is not drawn: it runs first and after each other, to check an invariant. An action that does not
// apply can just return.
//
// Repeat returns after the last action. It begins none once p.Context has ended, nor in the calm time of [sim.Service].
// A pass counts each action, and a failure is shrunk to the actions that it needs.
func Repeat(p *sim.Process, actions map[string]func()) {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(actions)) {
		if actions[name] == nil {
			misuse(p, fmt.Sprintf("simtest.Repeat: the action %q is nil", name))
		}
		if name != "" {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		misuse(p, "simtest.Repeat needs an action with a name")
	}
	check := actions[""]
	if check == nil {
		check = func() {}
	}
	var steps []*inputs.Step
	scheduler.Aside(func() { steps = inputs.Of(p).Sequence(p.Name(), names) })
	check()
	for _, step := range steps {
		if !awaitStep(p, step) {
			return
		}
		runStep(p, step, actions[step.Name])
		check()
	}
}

// awaitStep waits until an action is due, and reports whether it is to run.
func awaitStep(p *sim.Process, step *inputs.Step) bool {
	scheduler.Aside(step.Schedule)
	return p.Sleep(time.Duration(step.After)) == nil && int64(p.TrueTime()) < p.Scenario().CalmFrom()
}

func runStep(p *sim.Process, step *inputs.Step, action func()) {
	var end func()
	scheduler.Aside(func() {
		end = step.Begin()
		bubble.Log(p, "action "+step.Name)
	})
	action()
	scheduler.Aside(end)
}
