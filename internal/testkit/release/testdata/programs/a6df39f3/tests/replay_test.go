package tests

// Each TestUnfixed of this package fails, because it replays a saved failure with the code that has the bug.

import (
	"testing"

	"driftlock/sim/simtest"
)

const (
	savedDeadline = "testdata/driftlock/TestBuggyDeadlineInUTC.json"
	savedLease    = "testdata/driftlock/TestBuggySharedLease.json"
)

func TestUnfixedDeadline(t *testing.T) { simtest.Replay(t, savedDeadline, timed(true)) }

func TestCorrectReplayOfFixedDeadline(t *testing.T) { simtest.Replay(t, savedDeadline, timed(false)) }

func TestUnfixedSharedLease(t *testing.T) { simtest.Replay(t, savedLease, stamped(100*ms)) }

func TestCorrectReplayOfFixedSharedLease(t *testing.T) {
	simtest.Replay(t, savedLease, stamped(510*ms))
}
