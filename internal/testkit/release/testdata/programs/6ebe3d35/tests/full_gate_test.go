package tests

// Each TestStrict of this package passes with DRIFTLOCK_STRICT=all.

import (
	"testing"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

var drifting = sim.Drift(10_000 * clock.PPM).TTL(ttl).Factor("0.03")

func property(t *testing.T, workload func(*sim.Process)) {
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, simtest.Scenarios(drifting).Draw(rt, "scenario"), workload)
	})
}

func TestStrictWithoutWitness(t *testing.T) {
	property(t, func(p *sim.Process) { use(p, injected(p, redlock.WithClockDriftFactor(0.03))) })
}

func TestStrictWithWitness(t *testing.T) {
	property(t, func(p *sim.Process) { use(p, p.Witness(injected(p, redlock.WithClockDriftFactor(0.03)))) })
}

// The file expects its violation, so the replay passes although the code is not fixed.
func TestCorrectReplayOfOlderFile(t *testing.T) {
	simtest.Replay(t, "testdata/driftlock/TestBuggyFencedLock.json", withoutAllowance)
}
