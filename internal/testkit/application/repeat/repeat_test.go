package repeat

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

var programs = flag.Uint64("programs", 300, "how many programs to draw")

// A recorder collects the steps of a run. At each step it allocates, so that the next run has other addresses.
type recorder struct {
	mu     sync.Mutex
	steps  []string
	noise  rand.PCG
	litter [512]chan time.Time
}

func (r *recorder) note(line string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.steps = append(r.steps, line)
	for range r.noise.Uint64() % 8 {
		r.litter[r.noise.Uint64()%uint64(len(r.litter))] = make(chan time.Time, 1)
	}
}

// The hash of a history covers none of these steps, so the test compares the steps themselves.
func TestDrawnProgramsRepeat(t *testing.T) {
	simtest.RequireMachines(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	var current program
	var r recorder
	runner := sim.NewRunner(simtest.InBubble(t), sim.Do(func(p *sim.Process) {
		current.run(p.Context(), func(line string) { r.note(fmt.Sprintf("%s at %v: %s", p.Name(), p.TrueTime(), line)) })
	}))
	defer runner.Close()
	space := sim.Service().Length(4 * time.Second)
	stepsOf := func(seed uint64, threads int) []string {
		runtime.GOMAXPROCS(threads)
		r.steps = nil
		history, err := runner.Run(sim.Generate(space, seed))
		if err != nil {
			t.Fatalf("program %d: %v", seed, err)
		}
		return append(r.steps, fmt.Sprint("the end, with the hash ", history.Hash()))
	}
	for seed := range *programs {
		current = drawProgram(seed)
		first := stepsOf(seed, 1)
		wantSameSteps(t, seed, first, stepsOf(seed, 2))
		runtime.GC()
		wantSameSteps(t, seed, first, stepsOf(seed, 1))
	}
}

// wantSameSteps needs no comparison of lengths, because the last step of a run is unlike its others.
func wantSameSteps(t *testing.T, seed uint64, first, again []string) {
	t.Helper()
	for i := range first {
		if first[i] != again[i] {
			t.Fatalf("program %d does not repeat. Step %d was\n%s\nand then\n%s", seed, i, first[i], again[i])
		}
	}
}
