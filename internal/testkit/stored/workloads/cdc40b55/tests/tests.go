package tests

import (
	"testing"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyHolds", F: TestBuggyHolds},
	{Name: "TestBuggyLockKeys", F: TestBuggyLockKeys},
	{Name: "TestBuggyOnMachinesLock", F: TestBuggyOnMachinesLock},
	{Name: "TestUnfixedHolds", F: TestUnfixedHolds},
	{Name: "TestUnfixedLockKeys", F: TestUnfixedLockKeys},
}

var drifting = sim.Drift(10_000*clock.PPM).Nodes(1, 1).TTL(ttl)

func TestBuggyHolds(t *testing.T) { simtest.Check(t, drifting, hold(ttl*99/100)) }

func TestBuggyLockKeys(t *testing.T) {
	simtest.Check(t, sim.Service(), work(true), simtest.LockKeys("lock:*"))
}

func TestBuggyOnMachinesLock(t *testing.T) { simlock.Test(t, lock(true)) }

const (
	savedHolds    = "testdata/driftlock/TestBuggyHolds.json"
	savedLockKeys = "testdata/driftlock/TestBuggyLockKeys.json"
)

func TestUnfixedHolds(t *testing.T) { simtest.Replay(t, savedHolds, hold(ttl*99/100)) }

func TestUnfixedLockKeys(t *testing.T) {
	simtest.Replay(t, savedLockKeys, work(true), simtest.LockKeys("lock:*"))
}
