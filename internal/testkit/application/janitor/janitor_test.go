package janitor

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"example.com/library"
)

// The real goroutines must not count in a program's variables or keep a mutex from it, and must go on afterwards.
func TestRealGoroutineIsHeld(t *testing.T) {
	sc := sim.Generate(sim.Service().Calm().Length(time.Second).Recovery(time.Second), 1)
	r := sim.NewRunner(simtest.InBubble(t), simtest.OwnVariables(), simtest.Env("ON_MACHINE=1"), sim.Do(func(p *sim.Process) {
		library.Locked(func() {})
		before := Sweeps("tick")
		if p.Sleep(100*time.Millisecond+time.Microsecond) == nil && Sweeps("tick")-before != 100 {
			p.Fatalf("%d sweeps in 100 ms", Sweeps("tick")-before)
		}
		if n := Sweeps("call"); n > 0 {
			p.Fatalf("%d sweeps of a real goroutine", n)
		}
	}))
	defer r.Close()
	for range 100 {
		if _, err := r.Run(sc); err != nil {
			t.Fatal(err)
		}
		for before := Sweeps("call"); Sweeps("call") == before; {
			time.Sleep(100 * time.Microsecond)
		}
	}
}
