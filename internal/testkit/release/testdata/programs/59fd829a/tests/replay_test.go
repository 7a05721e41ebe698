package tests

// Each TestUnfixed of this package fails, because it replays a saved failure with the code that has the bug. Where a
// test leaves out an option, Replay takes it from the file's key "checked_with".

import (
	"testing"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

const (
	savedSkew           = "testdata/driftlock/TestBuggySkew.json"
	savedLockKeys       = "testdata/driftlock/TestBuggyLockKeys.json"
	savedForCorrectness = "testdata/driftlock/TestBuggyForCorrectness.json"
	savedLockedBy       = "testdata/driftlock/TestBuggyLockedBy.json"
)

func TestUnfixedSkew(t *testing.T) { simtest.Replay(t, savedSkew, hold(ttl+100*ms, injectedTime)) }

func TestCorrectReplayOfFixedSkew(t *testing.T) {
	simtest.Replay(t, savedSkew, hold(ttl/2, injectedTime))
}

func TestUnfixedWithoutLockKeys(t *testing.T) { simtest.Replay(t, savedLockKeys, work(true)) }

func TestCorrectReplayWithoutLockKeys(t *testing.T) { simtest.Replay(t, savedLockKeys, work(false)) }

func TestUnfixedWithoutForCorrectness(t *testing.T) {
	simtest.Replay(t, savedForCorrectness, pay(false))
}

func TestCorrectReplayWithoutForCorrectness(t *testing.T) {
	simtest.Replay(t, savedForCorrectness, pay(true))
}

func TestUnfixedLockedBy(t *testing.T) {
	simtest.Replay(t, savedLockedBy, nil, sim.LockedBy(onClock(90)))
}

func TestCorrectReplayOfFixedLockedBy(t *testing.T) {
	simtest.Replay(t, savedLockedBy, nil, sim.LockedBy(onClock(100)))
}
