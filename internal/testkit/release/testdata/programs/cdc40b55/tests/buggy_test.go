package tests

// These tests saved the files in testdata/driftlock, which have "bug": true under "expect".

import (
	"testing"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simtest"
)

var drifting = sim.Drift(10_000*clock.PPM).Nodes(1, 1).TTL(ttl)

func TestBuggyHolds(t *testing.T) { simtest.Check(t, drifting, hold(ttl*99/100)) }

func TestBuggyLockKeys(t *testing.T) {
	simtest.Check(t, sim.Service(), work(true), simtest.LockKeys("lock:*"))
}

func TestBuggyOnMachinesLock(t *testing.T) { simlock.Test(t, lock(true)) }
