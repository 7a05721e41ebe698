package janitor

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

// The real goroutine must not count in a program's variables, and must go on afterwards.
func TestRealGoroutineIsHeld(t *testing.T) {
	sc := sim.Generate(sim.Service().Calm().Length(time.Second).Recovery(time.Second), 1)
	r := sim.NewRunner(simtest.InBubble(t), simtest.OwnVariables(), sim.Do(func(p *sim.Process) {
		before := Sweeps()
		if p.Sleep(100*time.Millisecond+time.Microsecond) == nil && Sweeps()-before != 100 {
			p.Fatalf("%d sweeps in 100 ms", Sweeps()-before)
		}
	}))
	defer r.Close()
	for began := Sweeps(); Sweeps() < began+50; {
		if _, err := r.Run(sc); err != nil {
			t.Fatal(err)
		}
	}
}
