package simtest

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/run/inputs"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
	"driftlock/sim/scenario"
)

// Repeat runs a random sequence of named actions, like the method Repeat of rapid.T. Use it to test a stateful
// system. An action generates its arguments with [Input].
//
// In this test, two or three clients book and cancel seats. It fails, because both can see the last free seat:
//
//	func TestSeats(t *testing.T) {
//		simtest.Check(t, sim.Service().Durable(), func(p *sim.Process) {
//			ctx, rdb := p.Context(), simredis.Client(p, "A")
//			simtest.Repeat(p, map[string]func(){
//				"book": func() {
//					guest := simtest.Input(p, rapid.IntRange(1, 9), "guest")
//					if n, err := rdb.SCard(ctx, "guests").Result(); err == nil && n < 2 {
//						rdb.SAdd(ctx, "guests", guest) // the bug: the count may have changed
//					}
//				},
//				"cancel": func() {
//					rdb.SRem(ctx, "guests", simtest.Input(p, rapid.IntRange(1, 9), "guest"))
//				},
//				"": func() {
//					if n := rdb.SCard(ctx, "guests").Val(); n > 2 {
//						p.Fatalf("%d guests for 2 seats", n)
//					}
//				},
//			})
//		})
//	}
//
// The action with the empty name checks an invariant: it runs once at the start, and again after every other action.
// An action that does not apply in the current state calls [SkipAction].
//
// A failing sequence is shrunk to the actions that the failure needs. The summary of a passing test says how often
// each action has run.
//
// # The sequences
//
// Repeat waits for a random time before each action. Some sequences use only a few of the actions, and some call one
// action many times. Some are as long as rapid's own, whose length -rapid.steps sets.
//
// [Check] also constructs sequences to find races. Two actions conflict if their requests use the same key, table or
// host, and at least one of them writes. Check delays a request or reply of one action while a conflicting action
// runs. It then looks for damage by calling each action again, and Input returns the values that the delayed action
// got. So any action may run at any time, in any process that passes it to Repeat.
//
// # Start and end
//
// On a machine that [Users] has added, Repeat normally waits before the first action, for as long as the service
// needs to begin listening in a fault-free run. Some runs leave out this wait, so that requests arrive during
// startup.
//
// Repeat returns after the last action. It begins no random action after p.Context() has ended, or in the recovery
// period with which a run of [sim.Service] ends. An action that has not returned by the end of that period gets the
// warning stuck-action.
//
// # Recovery
//
// Check also tests that the actions work again after the faults. It repeats some runs with probes: a
// few extra calls of each action during the recovery period. An action counts as answered if it gets an HTTP status
// below 500, or reports a known outcome to [driftlock/sim/model]. If an action is always answered in fault-free runs
// but not during the recovery period, the test fails with stops-working.
//
// No other check counts in a run with probes. AllowWarnings("stops-working") turns those runs off.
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
	var steps []*inputs.Step
	scheduler.Aside(func() { steps = (*world.Process)(p).Inputs().Sequence((*world.Process)(p), names) })
	awaitService(p)
	checkInvariant(p, nil, actions[""])
	for _, step := range steps {
		if !awaitStep(p, step) {
			break
		}
		scheduler.Aside(func() { (*world.Process)(p).Log("action " + step.Name) })
		runStep(p, step, actions[step.Name])
		checkInvariant(p, step, actions[""])
	}
	probe(p, names, actions)
}

// SkipAction ends the action of [Repeat] that calls it. Use it if the action does not apply in the current state:
//
//	"confirm": func() {
//		if ticket == "" {
//			simtest.SkipAction(p)
//		}
//		confirm(ticket)
//	},
//
// SkipAction does not return. The summary of a passing test counts skipped calls separately, and warns of an action
// that was skipped every time.
func SkipAction(p *sim.Process) {
	var step *inputs.Step
	scheduler.Aside(func() { step = (*world.Process)(p).Inputs().StepOfCaller() })
	if step == nil || step.Name == "" {
		misuse(p, "simtest.SkipAction must be called by a named action of simtest.Repeat, on the goroutine that runs it")
	}
	step.IsSkipped = true
	panic(skipped{})
}

// skipped is the panic with which SkipAction leaves an action.
type skipped struct{}

// awaitService lets a user wait until the service is up, if the scenario says when that is.
func awaitService(p *sim.Process) {
	sc := p.Scenario()
	if sc.Service == nil || !sc.Clients[clientNumber(p)].User {
		return
	}
	if wait := time.Duration(sc.Service.UpAt) - p.TrueTime(); wait > 0 {
		_ = p.Sleep(wait) // the first step notices if the run has ended
	}
}

// clientNumber returns the place of a process's machine among the clients of its scenario.
func clientNumber(p *sim.Process) int {
	return slices.IndexFunc(p.Scenario().Clients, func(c scenario.Client) bool { return c.Name == p.Client() })
}

// awaitStep waits until an action is due, and reports whether it is to run.
func awaitStep(p *sim.Process, step *inputs.Step) bool {
	now := clock.Duration(p.TrueTime())
	scheduler.Aside(func() { step.Schedule(now) })
	return p.Sleep(time.Duration(step.After)) == nil && int64(p.TrueTime()) < rules.RecoveryFrom(p.Scenario())
}

// checkInvariant runs the action without a name, if there is one. After is the step before it, or nil.
func checkInvariant(p *sim.Process, after *inputs.Step, check func()) {
	if check == nil {
		return
	}
	var step *inputs.Step
	scheduler.Aside(func() { step = (*world.Process)(p).Inputs().Check((*world.Process)(p), after) })
	runStep(p, step, check)
}

func runStep(p *sim.Process, step *inputs.Step, action func()) {
	var end func(clock.Duration)
	now := clock.Duration(p.TrueTime())
	scheduler.Aside(func() { end = step.Begin(now) })
	worksFor(step)
	callAction(step, action)
	now = clock.Duration(p.TrueTime())
	scheduler.Aside(func() { end(now) })
}

// callAction calls an action, and recovers from SkipAction. Any other panic keeps its stack.
func callAction(step *inputs.Step, action func()) {
	defer func() {
		if !step.IsSkipped {
			return
		}
		if v := recover(); v != nil && v != (skipped{}) { // a deferred call of the action has panicked
			panic(v)
		}
	}()
	action()
}

// worksFor lets the calls of the goroutine, and of those that it starts, count for a step while that runs.
func worksFor(step *inputs.Step) {
	if program, onMachine := scheduler.CurrentProcess().(world.Program); onMachine {
		program.WorksFor(step)
	}
}
