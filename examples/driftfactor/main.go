// Driftfactor sweeps the drift factor against the length of a job, on clocks within ±1 %.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/tune"
)

func main() {
	work := tune.Vary("work", 5*time.Second, 9600*time.Millisecond, 10*time.Second)
	result, err := tune.Experiment{
		Axes: []tune.Dimension{
			tune.Factors(0.001, 0.01, 0.02, 0.05), work,
			tune.TTLs(10 * time.Second), tune.Drifts(1 * clock.Percent), // one value: fixed
		},
		Workload: func(p *sim.Process, s tune.Setting) {
			lock := p.Lock() // has the factor of the cell
			if token, err := lock.Acquire(p.Context(), "job", s.TTL()); err == nil {
				p.Sleep(work.In(s))
				lock.Release(p.Context(), "job", token)
			}
		},
	}.Run(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	fmt.Print(result)
}
