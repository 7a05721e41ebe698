package reporting

import (
	"strings"

	"driftlock/internal/textio/cmdline"
	"driftlock/sim"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/findcause/fields"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest/internal/rapidx"
)

// A scenario alone doesn't say how to repeat a failure. So a test adds a label to the scenario that it saves:
//
//	"name": "TestShip", "saved_by": 1, "checked_with": {"workload": true}, "rapid_draws": "v0.4.8#0 0x24 …"
//
// With that, "replay run" can start the test, Property can repeat its draws, and Replay notices an option that it lacks.

// A Label is what a saved scenario records about its test.
type Label struct {
	test        string
	nthCall     int // see Reporter.NthCheck
	checkedWith scenario.CheckedWith
	runsSteps   bool // the clients are the built-in ones
	settings    scenario.SavedWith
	draws       rapidx.Draws
	rapidCase   *savedinput.Case
}

// On returns a scenario with the label.
func (l Label) On(sc sim.Scenario) sim.Scenario {
	sc.ReplayTest = cmdline.Platform() // "" in basic simulation
	sc.SavedBy, sc.RapidDraws, sc.RapidCase = l.nthCall, l.draws.String(), l.rapidCase
	sc.Name = strings.ToValidUTF8(l.test, "?")
	sc.Expect = asBug(sc.Expect)
	sc.CheckedWith, sc.SavedWith = l.checkedWith, l.settings
	sc.CheckedWith.OwnCheck = l.runsSteps && sc.Expect == nil
	sc.SavedWith.File = fields.Checksum(sc)
	return sc
}

// keepingDraws is like On, but keeps the draws of a scenario that was read from a file.
func (l Label) keepingDraws(sc sim.Scenario) sim.Scenario {
	if sc.RapidDraws != "" {
		l.draws, l.rapidCase = rapidx.ParseDraws(sc.RapidDraws), sc.RapidCase
	}
	return l.On(sc)
}

// asBug returns the result of a failure as a test saves it.
func asBug(e *scenario.Expect) *scenario.Expect {
	if e == nil || e.OK {
		return e
	}
	marked := *e // copies of a scenario share e
	marked.Bug = new(true)
	return &marked
}
