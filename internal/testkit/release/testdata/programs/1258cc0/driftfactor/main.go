// Driftfactor prints how often a lock breaks in the simulator, for several clock drifts and
// drift factors.
package main

import (
	"fmt"
	"log"
	"time"

	"driftlock/clock"
	"driftlock/sim"
)

func main() {
	factors := []string{"0.0002", "0.001", "0.01", "0.05"}
	fmt.Println("Runs in which two clients could hold the lock, of 1,000:")
	fmt.Printf("%-12s%8s%8s%8s%8s\n", "drift factor", factors[0], factors[1], factors[2], factors[3])
	for _, drift := range []clock.Drift{100, 1000, 5000, 20000} { // ppm
		fmt.Printf("±%.2f %%     ", float64(drift)/10000)
		for _, factor := range factors {
			fmt.Printf("%8d", broken(sim.Drift(drift*clock.PPM).TTL(30*time.Second).Factor(factor)))
		}
		fmt.Println()
	}
}

// broken returns in how many of the first 1,000 scenarios of space a promise breaks.
func broken(space sim.Space) (n int) {
	for seed := range uint64(1000) {
		verdict, err := sim.Test(sim.Generate(space, seed))
		if err != nil {
			log.Fatal(err)
		}
		if !verdict.OK() {
			n++
		}
	}
	return n
}
