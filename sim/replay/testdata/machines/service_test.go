package service

import (
	"os"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"
)

func TestClock(t *testing.T) {
	simtest.Check(t, sim.Drift(50_000*clock.PPM), func(p *sim.Process) {
		go func() {
			time.Sleep(time.Second)
			if p.TrueTime() < 990*time.Millisecond {
				panic("the clock is wrong")
			}
		}()
		time.Sleep(2 * time.Second)
	})
}

func TestDemands(t *testing.T) { simtest.RequireMachines(t) }

func TestIdle(t *testing.T) {
	if os.Getenv("BEFORE") != "" {
		t.Fatal("before Check")
	}
	simtest.Check(t, sim.Service(), func(*sim.Process) {})
}
