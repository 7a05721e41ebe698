package tests

// Each TestUnfixed of this package fails, because it replays a saved failure with the code that has the bug.

import (
	"testing"

	"driftlock/sim/simtest"
)

const (
	savedHolds    = "testdata/driftlock/TestBuggyHolds.json"
	savedLockKeys = "testdata/driftlock/TestBuggyLockKeys.json"
)

func TestUnfixedHolds(t *testing.T) { simtest.Replay(t, savedHolds, hold(ttl*99/100)) }

func TestCorrectReplayOfFixedHolds(t *testing.T) { simtest.Replay(t, savedHolds, hold(ttl/2)) }

func TestUnfixedLockKeys(t *testing.T) {
	simtest.Replay(t, savedLockKeys, work(true), simtest.LockKeys("lock:*"))
}

func TestCorrectReplayOfFixedLockKeys(t *testing.T) {
	simtest.Replay(t, savedLockKeys, work(false), simtest.LockKeys("lock:*"))
}

// The file does not say which options it needs, so a replay without them passes.
func TestCorrectReplayWithoutOption(t *testing.T) { simtest.Replay(t, savedLockKeys, work(false)) }
