package tests

// This test saved the file in testdata/driftlock.

import (
	"testing"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simtest"
)

func withoutAllowance(p *sim.Process) {
	use(p, p.Lock(redlock.WithClockDriftFactor(0), redlock.WithFencing()))
}

func TestBuggyFencedLock(t *testing.T) { simtest.Check(t, drifting, withoutAllowance) }
