package tests

import (
	"testing"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyFencedLock", F: TestBuggyFencedLock},
}

func withoutAllowance(p *sim.Process) {
	use(p, p.Lock(redlock.WithClockDriftFactor(0), redlock.WithFencing()))
}

func TestBuggyFencedLock(t *testing.T) { simtest.Check(t, drifting, withoutAllowance) }

var drifting = sim.Drift(10_000 * clock.PPM).TTL(ttl).Factor("0.03")
