package service

import (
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
