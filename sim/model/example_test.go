package model_test

import (
	"fmt"
	"log"

	"driftlock/sim"
	"driftlock/sim/model"
	"driftlock/sim/scenario"
)

// A write that has timed out may still take effect, so a later read may see it or not. In a test, each function that Do
// gets sends a request to your service.
func Example() {
	user := func(p *sim.Process) {
		state := model.Variable[string](p, "order", 7)
		model.Do(p, func() model.Outcome { return model.Done }, state.Becomes("placed"))
		model.Do(p, func() model.Outcome { return model.Unknown }, state.Becomes("paid"))
		model.Do(p, func() model.Outcome { return model.Refused }, state.Becomes("cancelled"))

		read := model.Do(p, func() model.Outcome { return model.Done })
		fmt.Println(state.Possible(read))
		state.Saw(read, "paid") // "cancelled" would fail the run
	}
	if _, err := sim.Run(scenario.Plain(1, 1), sim.Do(user)); err != nil {
		log.Fatal(err)
	}
	// Output: [placed paid]
}
