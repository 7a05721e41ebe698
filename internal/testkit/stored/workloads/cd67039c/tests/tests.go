package tests

import (
	"sync"
	"testing"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyDraws", F: TestBuggyDraws},
	{Name: "TestBuggyOnMachinesLargeMap", F: TestBuggyOnMachinesLargeMap},
	{Name: "TestBuggyOnMachinesPoll", F: TestBuggyOnMachinesPoll},
	{Name: "TestBuggyOnMachinesPreemption", F: TestBuggyOnMachinesPreemption},
}

func TestBuggyOnMachinesPoll(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) { pollForLease(p, ttl) })
}

func TestBuggyOnMachinesLargeMap(t *testing.T) { simtest.Check(t, sim.Service(), serveSomeTenant) }

func TestBuggyOnMachinesPreemption(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		var w window
		var all sync.WaitGroup
		for range 2 {
			all.Go(func() {
				if !w.advance() {
					p.Fatalf("the window went back")
				}
			})
		}
		all.Wait()
	})
}

// The failure needs a value that is drawn beside the scenario.
func TestBuggyDraws(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		size := rapid.IntRange(0, 1000).Draw(rt, "size")
		sc := simtest.Scenarios(sim.Drift(100*clock.PPM)).Draw(rt, "scenario")
		simtest.Run(t, rt, sc, func(p *sim.Process) {
			if size > 776 {
				p.Fatalf("a batch of %d is too large", size)
			}
		})
	})
}
