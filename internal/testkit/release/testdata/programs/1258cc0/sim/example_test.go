package sim_test

import (
	"context"
	"fmt"
	"time"

	"driftlock/sim"
)

// Clients can run your own code instead of the steps of a scenario.
func ExampleRun() {
	scenario, err := sim.Load("../testdata/scenarios/chrony-slew.json")
	if err != nil {
		fmt.Println(err)
		return
	}
	h, err := sim.Run(scenario, sim.Do(func(p *sim.Process) {
		lock := p.Lock()
		token, err := lock.Acquire(p.Context(), "orders", 10*time.Second)
		if err != nil {
			return
		}
		defer lock.Release(p.Context(), "orders", token)
		p.Sleep(token.Remaining() / 2)
	}))
	if err != nil {
		fmt.Println(err)
		return
	}
	v := sim.Check(h)
	fmt.Println(len(v.Leases), "leases, broken:", v.Broken())
	// Output: 2 leases, broken: []
}

// A search yields each seed in which a promise broke, with its scenario. Keep the scenario,
// because later versions may generate another one from the same seed.
func ExampleSearch() {
	search := sim.Search{Space: sim.DriftWide(), First: 24, Seeds: 100}
	for found := range search.Run(context.Background()) {
		fmt.Println("seed", found.Seed, "breaks", found.Violation.Invariant)
		v, err := sim.Test(found.Scenario)
		fmt.Println(v.Broken(), err)
		break // one is enough
	}
	// Output:
	// seed 27 breaks trusted-too-long
	// [trusted-too-long] <nil>
}

// With changes fields of a scenario. Here a larger drift factor covers a clock that runs
// fast.
func ExampleScenario_With() {
	scenario, err := sim.Load("../testdata/scenarios/chrony-slew.json")
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, factor := range []string{"0.07", "0.08"} {
		edited, err := scenario.With(map[string]string{"lock.factor": factor})
		if err != nil {
			fmt.Println(err)
			return
		}
		v, err := sim.Test(edited)
		fmt.Println(factor, v.Broken(), err)
	}
	// Output:
	// 0.07 [two-holders trusted-too-long] <nil>
	// 0.08 [] <nil>
}
