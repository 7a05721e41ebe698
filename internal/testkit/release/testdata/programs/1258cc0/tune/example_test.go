package tune_test

import (
	"driftlock/clock"
	"driftlock/sim"
	"fmt"
	"time"
)

// An experiment of your own is a loop over seeds. This one finds a drift factor that is enough
// for clocks which run up to some parts per million too fast or too slow.
func Example() {
	for _, drift := range []clock.Drift{100, 5_000, 83_333} {
		for _, factor := range []string{"0.001", "0.01", "0.05", "0.16"} {
			space := sim.Drift(drift * clock.PPM).TTL(30 * time.Second).Factor(factor)
			broken := 0
			for seed := range uint64(200) {
				verdict, err := sim.Test(sim.Generate(space, seed))
				if err != nil {
					panic(err)
				}
				if !verdict.OK() {
					broken++
				}
			}
			if broken == 0 {
				fmt.Printf("clocks within %d ppm: a factor of %s is enough\n", drift, factor)
				break
			}
		}
	}
	// Output:
	// clocks within 100 ppm: a factor of 0.001 is enough
	// clocks within 5000 ppm: a factor of 0.01 is enough
	// clocks within 83333 ppm: a factor of 0.16 is enough
}
