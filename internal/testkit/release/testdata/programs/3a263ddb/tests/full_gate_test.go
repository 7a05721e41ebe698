package tests

// Each TestStrict of this package passes with DRIFTLOCK_STRICT=all.

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

func TestStrictOnMachinesLock(t *testing.T) { simlock.Test(t, lock(false)) }

func TestStrictHoldsOtherName(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, drifting.Draw(rt, "scenario"), func(p *sim.Process) { hold(p, "job", ttl/2) })
	})
}

func TestStrictLateAssertion(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, drifting.Draw(rt, "scenario"), func(p *sim.Process) {
			hold(p, "lease", ttl/2)
			if p.Sleep(24*time.Hour) != nil {
				p.Fatalf("the day was cut short")
			}
		})
	})
}

func TestCorrectDrawInWorkload(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, drifting.Draw(rt, "scenario"), func(p *sim.Process) {
			hold(p, "lease", time.Duration(rapid.IntRange(1, 9).Draw(rt, "seconds"))*time.Second)
		})
	})
}
