package tune_test

import (
	"context"
	"fmt"
	"log"

	"driftlock/clock"
	"driftlock/sim/tune"
)

// Which drift factor is enough for clocks within ±1 %, and what does it cost?
func Example() {
	result, err := tune.Experiment{
		Axes: []tune.Dimension{tune.Factors(0.01, 0.02, 0.1), tune.Drifts(1 * clock.Percent)},
		Runs: 50,
	}.Run(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	for _, cell := range result.Cells {
		fmt.Printf("%s: %s, %.0f %% usable\n", cell.At["factor"].Text, cell.Status, 100*cell.Usable)
	}
	// Output:
	// 0.01: violated, 99 % usable
	// 0.02: held, 98 % usable
	// 0.1: held, 90 % usable
}
