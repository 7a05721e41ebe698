package tests

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyForCorrectness", F: TestBuggyForCorrectness},
	{Name: "TestBuggyLockKeys", F: TestBuggyLockKeys},
	{Name: "TestBuggyLockedBy", F: TestBuggyLockedBy},
	{Name: "TestBuggySkew", F: TestBuggySkew},
	{Name: "TestUnfixedLockedBy", F: TestUnfixedLockedBy},
	{Name: "TestUnfixedSkew", F: TestUnfixedSkew},
	{Name: "TestUnfixedWithoutForCorrectness", F: TestUnfixedWithoutForCorrectness},
	{Name: "TestUnfixedWithoutLockKeys", F: TestUnfixedWithoutLockKeys},
}

func TestBuggySkew(t *testing.T) { simtest.Check(t, tight, hold(ttl+100*ms, injectedTime)) }

func TestBuggyLockKeys(t *testing.T) {
	simtest.Check(t, sim.Service(), work(true), simtest.LockKeys("lock:*"))
}

func TestBuggyForCorrectness(t *testing.T) {
	simtest.Check(t, sim.Service().Durable(), pay(false), simtest.ForCorrectness())
}

func TestBuggyLockedBy(t *testing.T) {
	simtest.Check(t, sim.Drift(100*clock.PPM).TTL(ttl), nil, sim.LockedBy(onClock(90)))
}

const (
	savedSkew           = "testdata/driftlock/TestBuggySkew.json"
	savedLockKeys       = "testdata/driftlock/TestBuggyLockKeys.json"
	savedForCorrectness = "testdata/driftlock/TestBuggyForCorrectness.json"
	savedLockedBy       = "testdata/driftlock/TestBuggyLockedBy.json"
)

func TestUnfixedSkew(t *testing.T) { simtest.Replay(t, savedSkew, hold(ttl+100*ms, injectedTime)) }

func TestUnfixedWithoutLockKeys(t *testing.T) { simtest.Replay(t, savedLockKeys, work(true)) }

func TestUnfixedWithoutForCorrectness(t *testing.T) {
	simtest.Replay(t, savedForCorrectness, pay(false))
}

func TestUnfixedLockedBy(t *testing.T) {
	simtest.Replay(t, savedLockedBy, nil, sim.LockedBy(onClock(90)))
}

var tight = sim.Service().TTL(ttl).Durable().Drift(100 * clock.PPM).Without("rate").Skew(time.Second)
